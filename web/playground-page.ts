import {messageOf} from '../source/common/errors.ts';
import {tour} from '../source/demo/tour.ts';
import {find} from './element.ts';
import {decodeLink, encodeLink, type Link, type Script} from './link.ts';
import {explain, Page, showTime} from './page.ts';
import {Playground} from './playground.ts';

/** How much faster simulated time runs than real time. `auto` slows down when there is something to see. */
const speeds = {auto: 0, '1×': 1, '1/10': 0.1, '1/80': 0.0125, '1/200': 0.005} as const;
const slow = speeds['1/80'];
/** For how long something that has happened is worth slow motion, in simulated milliseconds. */
const focusMs = 60;
const focusEvents: ReadonlySet<string> = new Set(
	'leaderSuspected electionStarted promiseReceived leading noOpProposed skipRequested holeFilled'.split(' '),
);
/** Real milliseconds of slow motion after a key or click. Then a long scenario comes to its end. */
const slowMotionMs = 15_000;
/** Real milliseconds that one frame may take, so that 30 are drawn in a second. */
const frameBudgetMs = 14;

let playground: Playground;
/** Simulated time as it is shown. The simulation follows it in whole milliseconds. */
let shownMs = 0;
/** Real time of the last key or click. */
let usedAt = 0;

const showCases = () => introduce('');
const startCase = (scenario: number) => open({...newScript(), scenario});
const beginAnew = () => open(newScript());
const toggle = () => playground.toggle();
const page = new Page({speeds, frameMs: 30, onFrame, toggle, step, onTextClosed: showCases});

function introduce(note: string): void {
	explain(
		'One chat, kept by several machines',
		[
			note,
			'Each replica keeps the whole chat, as a log of numbered slots. With Paxos they agree on what is in each slot. This is the real program on a simulated network.',
			[
				'TRY ',
				'Write something in the chat, and follow it: the leader asks all to write it into the next slot. When a majority has, it is decided. Click a replica to kill it, or a message to hold it back: the leader repeats what is not answered. Grey dots only say “I am here”.',
			],
			['WATCH ', 'The four cases of the assignment, the last in two parts, and the bonus:'],
		],
		Object.fromEntries(tour.map(({title}, index) => [title, () => startCase(index)])),
	);
}

const newScript = (): Script => ({
	seed: crypto.getRandomValues(new Uint32Array(1))[0]!,
	replicas: find<HTMLSelectElement>('#replicas').value === '5' ? 5 : 3,
	scenario: null,
	actions: [],
});

function open(script: Script): void {
	playground?.close();
	shownMs = 0;
	playground = new Playground({page, script, startCase, showCases});
}

/** Repeats what somebody else has seen, and stops there. */
async function replay({script, atMs, log}: Link): Promise<void> {
	open(script);
	const repeated = playground;
	await repeated.advance(atMs);
	if (repeated !== playground) return;
	playground.isPlaying = false;
	shownMs = atMs;
	if (playground.isExplaining) return;
	const note =
		logHash() === log ? '' : ' The log differs, as the link was made by another version of this page.';
	explain('From a link', [`This is what was there after ${(atMs / 1000).toFixed(1)} s.${note}`], {
		'Play it from the beginning': () => open(script),
		'All cases': showCases,
	});
}

const logHash = (): string =>
	playground.cluster.ids
		.map(id => playground.cluster.replica(id)?.chat.state.end)
		.map(end => (end ? `${end.slot} ${end.hash.slice(0, 8)}` : 'down'))
		.join();

/** The address leads to what is on the screen now. */
function share(): void {
	const link = encodeLink({script: playground.script, atMs: playground.now, log: logHash()});
	history.replaceState(null, '', link);
	void page.copy(location.href, 'the address of this page, which leads here now');
}

function openAddress(): void {
	showCases();
	try {
		const link = decodeLink(location.hash);
		if (link) void replay(link);
		else beginAnew();
	} catch (error) {
		introduce(messageOf(error));
		beginAnew();
	}
}

async function step(): Promise<void> {
	playground.isPlaying = false;
	while (playground.isBusy) await new Promise(requestAnimationFrame);
	await playground.step();
	shownMs = Math.max(shownMs, playground.now);
	playground.networkView.draw(shownMs);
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
	if (playground.isBusy) return;
	const isStopped = () => !playground.isPlaying || playground.isExplaining;
	if (!isStopped()) {
		shownMs = Math.max(shownMs, playground.now) + Math.min(100, passedMs) * (speed || autoSpeed());
		const end = window.performance.now() + frameBudgetMs;
		await playground.advance(Math.floor(shownMs), () => isStopped() || window.performance.now() > end);
		shownMs = Math.min(shownMs, playground.now + 1);
	}

	playground.networkView.draw(shownMs);
	showTime(!isStopped(), `${(shownMs / 1000).toFixed(3)} s`);
}

function onError(error: unknown): void {
	explain('The simulation has stopped', [String(error)], {'Begin anew': beginAnew});
}

function onUse({timeStamp}: Event): void {
	usedAt = timeStamp;
}

find('#share').onclick = share;
find('#replicas').onchange = beginAnew;
find('#cases').onclick = showCases;
addEventListener('error', ({error}) => error && onError(error));
addEventListener('unhandledrejection', ({reason}) => onError(reason));
for (const type of ['click', 'keydown']) addEventListener(type, onUse, {capture: true});
addEventListener('hashchange', openAddress);
openAddress();
