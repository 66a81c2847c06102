import {messageOf} from '../../source/common/errors.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import {tour} from '../../source/demo/tour.ts';
import {find} from '../element.ts';
import {explain, Page, showTime} from '../page.ts';
import {KeptRuns} from './kept-runs.ts';
import {chapters} from './lesson/story.ts';
import {decodeLink, encodeLink, type Link, type Script} from './link.ts';
import {Playground} from './playground.ts';

/** The ratio of simulated to real time. The first slows down when there is something to see. */
const speeds = {'Auto speed': 0, '1×': 1, '1/10': 0.1, '1/80': 0.0125, '1/200': 0.005} as const;
const slow = speeds['1/80'];
/** How long slow motion lasts after an interesting event, in simulated milliseconds. */
const focusMs = 60;
const focusEvents: ReadonlySet<string> = new Set(
	'leaderSuspected electionStarted promiseReceived leading noOpProposed skipRequested holeFilled'.split(' '),
);
/** Slow motion ends this long after the last key or click, in real time, so that long scenarios finish. */
const slowMotionMs = 15_000;
/** The real time that the simulation may take in each frame, which leaves enough for 30 frames a second. */
const frameBudgetMs = 14;
/**
 * The diagram's redraw interval at full speed. Nobody can follow it then, so the time is better spent
 * simulating.
 */
const fullSpeedDrawMs = 400;
/**
 * A kept run ends at most this long after its last action, in simulated milliseconds, so that it replays
 * quickly.
 */
const keptIdleMs = 60_000;

const kept = new KeptRuns('chat');
let playground: Playground;
/** The displayed simulated time. The simulation follows it in whole milliseconds. */
let shownMs = 0;
/** Real time of the last key or click. */
let usedAt = 0;
/** Real time at which the diagram was last drawn. */
let drawnAt = 0;
/** While a link is being replayed, the simulated time at which the replay ends. */
let replayTargetMs: number | undefined;
/** Corrects the caption of a replayed run once that plays. */
let onResumed: (() => void) | undefined;
/** Whether the chat has had no input yet, apart from Page Up and Page Down, which a remote sends. */
let isUntouched = true;

const runs: ReadonlyArray<Pick<Script, 'replicas' | 'scenario'> & {readonly title: string}> = [
	{title: 'Chat on 3 replicas', replicas: 3, scenario: null},
	{title: 'Chat on 5 replicas', replicas: 5, scenario: null},
	// A scenario chooses its own number of replicas.
	...tour.map(({title}, scenario) => ({title, replicas: 3 as const, scenario})),
];
const menu = find<HTMLSelectElement>('#run');
/** The menu's entries after `runs`. The value of each is the link of a kept run. */
const earlierMenu = Object.assign(document.createElement('optgroup'), {label: 'Earlier runs'});

const menuIndexOf = (script: Script): number =>
	runs.findIndex(
		({replicas, scenario}) =>
			scenario === script.scenario && (scenario !== null || replicas === script.replicas),
	);
const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

const startCase = (scenario: number) => start({replicas: 3, scenario});
const toggle = () => playground.toggle();
const page = new Page({speeds, frameMs: 30, onFrame, toggle, step, onTextClosed: () => introduce('')});

/** Starts a new run without a scenario. `note` tells the user why, if they had asked for something else. */
function startOver(note = ''): void {
	start(runs[0]!);
	introduce(note);
}

function introduce(note: string): void {
	explain('The real chat', [
		...(note ? [['NOTE ', `${note} A new run has started instead.`] as const] : []),
		'This is the whole program on a simulated network. Type a message, kill the leader, or pick a case from the menu. Slots 1 and 2 set up the chat and your session. Votes go to everyone, and “decided” means learned.',
	]);
}

function start({replicas, scenario}: Pick<Script, 'replicas' | 'scenario'>): void {
	open({seed: crypto.getRandomValues(new Uint32Array(1))[0]!, replicas, scenario, actions: []});
	leaveLink();
}

function openSelectedRun(): void {
	const run = runs[menu.selectedIndex];
	if (run) start(run);
	else restore(menu.value);
	if (run?.scenario === null) introduce('');
}

/** Replaces the current run, which is kept. `targetMs` is given for a replay. */
function open(script: Script, targetMs?: number): void {
	if (playground) keepRun();
	playground?.close();
	shownMs = 0;
	replayTargetMs = targetMs;
	playground = new Playground({page, script, startCase, onAction});
	keepRun();
	listEarlierRuns();
}

function onAction(): void {
	keepRun();
	listEarlierRuns();
	leaveLink();
}

/** Takes a shared link out of the address bar, so that a reload restores the current run instead. */
function leaveLink(): void {
	if (location.hash !== '#chat') history.replaceState(null, '', '#chat');
}

function keepRun(): void {
	const script = playground.wholeScript;
	const {seed, actions} = script;
	const lastMs = actions.at(-1)?.[0] ?? 0;
	const atMs = Math.max(lastMs, Math.min(replayTargetMs ?? playground.now, lastMs + keptIdleMs));
	kept.keep({
		// A chat in which nothing was done is not worth restoring.
		href: actions.length === 0 && script.scenario === null ? '#chat' : encodeLink({script, atMs, log: ''}),
		label: `${runs[menuIndexOf(script)]!.title}: ${countOf(actions.length, 'action')}, ${formatSeconds(atMs)}`,
		moves: actions.map(action => `${seed} ${JSON.stringify(action, withSortedKeys)}`).join(''),
	});
}

/** A replacer for `JSON.stringify`. Decoding a link reorders the keys of its actions. */
const withSortedKeys = (_key: string, value: unknown): unknown =>
	value?.constructor === Object
		? Object.fromEntries(Object.entries(value).sort(([one], [other]) => one.localeCompare(other)))
		: value;

function listEarlierRuns(): void {
	earlierMenu.replaceChildren(...kept.earlier.map(({href, label}) => new Option(label, href)));
	earlierMenu.hidden = kept.earlier.length === 0;
	menu.selectedIndex = menuIndexOf(playground.script);
}

function restore(link: string): void {
	leaveLink();
	void replay(link, 'Your run');
}

/** Replays the run behind a link as fast as possible, showing its progress, and pauses at its end. */
async function replay(fragment: string, title: string): Promise<void> {
	let link: Link;
	try {
		link = decodeLink(fragment);
	} catch (error) {
		return startOver(messageOf(error));
	}

	const {script, atMs, log} = link;
	explain(title, ['Replaying the run…'], {'Stop replaying': () => startOver()});
	open(script, atMs);
	const replayed = playground;
	try {
		await replayed.advance(atMs);
	} catch {
		return startOver('This link does not describe a valid run.');
	}

	if (replayed !== playground) return;
	replayTargetMs = undefined;
	playground.isPlaying = false;
	shownMs = atMs;
	if (playground.isExplaining) return;
	// A kept run has no hashes.
	const note =
		log === '' || logHash() === log
			? ''
			: ' The log differs, because the link was made by another version of this page.';
	const buttons = {'Play from the start': () => open(script), 'New chat': () => startOver()};
	explain(title, [`This is the state after ${formatSeconds(atMs)}. Press Play to continue.${note}`], buttons);
	const paragraph = find('#caption p');
	onResumed = () => paragraph.replaceChildren(`The run goes on.${note}`);
}

const logHash = (): string =>
	playground.cluster.ids
		.map(id => playground.cluster.replica(id)?.chat.state.end)
		.map(end => (end ? `${end.slot} ${end.hash.slice(0, 8)}` : 'down'))
		.join();

/** Puts a link to the current state into the address bar and the clipboard. */
function share(): void {
	const link = encodeLink({script: playground.script, atMs: playground.now, log: logHash()});
	history.replaceState(null, '', link);
	void page.copy(location.href, 'a link to this run');
}

function openAddress(): void {
	if (playground) keepRun();
	const last = kept.current?.href ?? '#chat';
	if (location.hash !== '#chat') void replay(location.hash, 'A shared run');
	else if (last === '#chat') startOver();
	else restore(last);
}

async function step(): Promise<void> {
	playground.isPlaying = false;
	while (playground.isBusy) await new Promise(requestAnimationFrame);
	await playground.step();
	shownMs = Math.max(shownMs, playground.now);
	playground.draw();
}

function autoSpeed(): number {
	if (window.performance.now() - usedAt > slowMotionMs) return 1;
	const {cluster, client, now} = playground;
	const event = cluster.monitor.getSnapshot().events.findLast(({type}) => focusEvents.has(type));
	const eventAge = event ? Date.now() - event.at : focusMs;
	const isWriting = client.store
		.getSnapshot()
		.pending.some(({completedAt, sinceMs}) => completedAt === undefined && Date.now() - sinceMs < focusMs);
	return isWriting || Math.min(eventAge, now - cluster.changedAt) < focusMs ? slow : 1;
}

async function onFrame(passedMs: number, speed: number): Promise<void> {
	if (replayTargetMs) showTime(true, `replaying ${Math.floor((100 * playground.now) / replayTargetMs)}%`);
	if (playground.isBusy) return;
	const isStopped = () => !playground.isPlaying || playground.isExplaining;
	const factor = isStopped() ? 0 : speed || autoSpeed();
	if (factor > 0) {
		onResumed?.();
		onResumed = undefined;
		shownMs = Math.max(shownMs, playground.now) + Math.min(100, passedMs) * factor;
		const end = window.performance.now() + frameBudgetMs;
		await playground.advance(Math.floor(shownMs), () => isStopped() || window.performance.now() > end);
		shownMs = Math.min(shownMs, playground.now + 1);
	}

	if (factor < 1 || isStopped() || window.performance.now() - drawnAt > fullSpeedDrawMs) {
		playground.draw();
		drawnAt = window.performance.now();
	}

	showTime(!isStopped(), `${(shownMs / 1000).toFixed(3)} s`);
}

function onError(error: unknown): void {
	explain('The simulation has stopped', [`It ran into an error: ${messageOf(error)}`], {
		'Start over': () => startOver(),
	});
}

/** Records a key or click. Page Up returns to the story until the chat is used, and then scrolls the chat. */
function onUse(event: Event): void {
	usedAt = event.timeStamp;
	const key = event instanceof KeyboardEvent ? event.key : undefined;
	isUntouched &&= key === 'PageUp' || key === 'PageDown';
	if (key !== 'PageUp' || !isUntouched || location.hash !== '#chat') return;
	const {name, steps} = chapters.at(-1)!;
	location.assign(`#${name}/${steps.length}`);
}

document.title = 'The real chat · Break Paxos';
find('#share').onclick = share;
menu.append(...runs.map(({title}) => new Option(title)), earlierMenu);
menu.onchange = openSelectedRun;
addEventListener('error', ({error}) => error && onError(error));
addEventListener('unhandledrejection', ({reason}) => onError(reason));
for (const type of ['click', 'keydown']) addEventListener(type, onUse, {capture: true});
addEventListener('hashchange', openAddress);
addEventListener('visibilitychange', keepRun);
openAddress();
