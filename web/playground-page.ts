import {messageOf} from '../source/common/errors.ts';
import {tour} from '../source/demo/tour.ts';
import {find} from './element.ts';
import {chapters} from './lesson/story.ts';
import {decodeLink, encodeLink, type Link, type Script} from './link.ts';
import {explain, Page, showTime} from './page.ts';
import {Playground} from './playground.ts';

/** The ratio of simulated to real time. The first slows down when there is something to see. */
const speeds = {'Auto speed': 0, '1×': 1, '1/10': 0.1, '1/80': 0.0125, '1/200': 0.005} as const;
const slow = speeds['1/80'];
/** How long slow motion lasts after an interesting event, in simulated milliseconds. */
const focusMs = 60;
const focusEvents: ReadonlySet<string> = new Set(
	'leaderSuspected electionStarted promiseReceived leading noOpProposed skipRequested holeFilled'.split(' '),
);
/**
 * Slow motion ends this many real milliseconds after the last key or click, so that long scenarios finish.
 */
const slowMotionMs = 15_000;
/** The real time that the simulation may take in each frame, which leaves enough for 30 frames a second. */
const frameBudgetMs = 14;
/**
 * The diagram's redraw interval at full speed. Nobody can follow it then, so the time is better spent
 * simulating.
 */
const fullSpeedDrawMs = 400;

let playground: Playground;
/** The displayed simulated time. The simulation follows it in whole milliseconds. */
let shownMs = 0;
/** Real time of the last key or click. */
let usedAt = 0;
/** Real time at which the diagram was last drawn. */
let drawnAt = 0;
/** While a link is being replayed, the simulated time at which the replay ends. */
let replayTargetMs: number | undefined;
/** Whether the chat has had no input yet, apart from Page Up and Page Down, which a remote sends. */
let isUntouched = true;

/** The entries of the menu of runs. */
const runs: ReadonlyArray<Pick<Script, 'replicas' | 'scenario'> & {readonly title: string}> = [
	{title: 'Chat on 3 replicas', replicas: 3, scenario: null},
	{title: 'Chat on 5 replicas', replicas: 5, scenario: null},
	// A scenario chooses its own number of replicas.
	...tour.map(({title}, scenario) => ({title, replicas: 3 as const, scenario})),
];
const menu = find<HTMLSelectElement>('#run');

const startCase = (scenario: number) => open(newScript({replicas: 3, scenario}));
const toggle = () => playground.toggle();
const page = new Page({speeds, frameMs: 30, onFrame, toggle, step, onTextClosed: () => introduce('')});

/** Starts a new run without a scenario. `note` tells the user why, if they had asked for something else. */
function startOver(note = ''): void {
	open(newScript(runs[0]!));
	introduce(note);
}

function introduce(note: string): void {
	explain('The real chat', [
		...(note ? [['NOTE ', `${note} A new run has started instead.`] as const] : []),
		'This is the whole program on a simulated network. Type a message, kill the leader, or pick a case from the menu. Slots 1 and 2 set up the chat and your session. Votes go to everyone, and “decided” means learned.',
	]);
}

const newScript = ({replicas, scenario}: Pick<Script, 'replicas' | 'scenario'>): Script => ({
	seed: crypto.getRandomValues(new Uint32Array(1))[0]!,
	replicas,
	scenario,
	actions: [],
});

function openSelectedRun(): void {
	const run = runs[menu.selectedIndex]!;
	open(newScript(run));
	if (run.scenario === null) introduce('');
}

function open(script: Script): void {
	playground?.close();
	shownMs = 0;
	replayTargetMs = undefined;
	menu.selectedIndex = runs.findIndex(
		({replicas, scenario}) =>
			scenario === script.scenario && (scenario !== null || replicas === script.replicas),
	);
	playground = new Playground({page, script, startCase});
}

/** Replays a shared run as fast as possible, showing its progress, and pauses at its end. */
async function replay({script, atMs, log}: Link): Promise<void> {
	open(script);
	const replayed = playground;
	replayTargetMs = atMs;
	await replayed.advance(atMs);
	if (replayed !== playground) return;
	replayTargetMs = undefined;
	playground.isPlaying = false;
	shownMs = atMs;
	if (playground.isExplaining) return;
	const note =
		logHash() === log ? '' : ' The log differs, because the link was made by another version of this page.';
	explain('A shared run', [`This is the state after ${(atMs / 1000).toFixed(1)} s.${note}`], {
		'Play from the start': () => open(script),
		'New chat': () => startOver(),
	});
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
	if (location.hash === '#chat') {
		startOver();
		return;
	}

	try {
		const link = decodeLink(location.hash);
		explain('A shared run', ['Replaying the run behind this link…'], {'Stop replaying': () => startOver()});
		replay(link).catch(() => startOver('This link does not describe a valid run.'));
	} catch (error) {
		startOver(messageOf(error));
	}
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
menu.append(...runs.map(({title}) => new Option(title)));
menu.onchange = openSelectedRun;
addEventListener('error', ({error}) => error && onError(error));
addEventListener('unhandledrejection', ({reason}) => onError(reason));
for (const type of ['click', 'keydown']) addEventListener(type, onUse, {capture: true});
addEventListener('hashchange', openAddress);
openAddress();
