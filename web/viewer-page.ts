import {drawDemo} from '../cli/tui/demo-content.ts';
import {irregularSlots} from '../cli/tui/panes/log-grid.ts';
import {drawScreen} from '../cli/tui/screen-content.ts';
import type {Effect, UiEvent} from '../cli/tui/state.ts';
import {decodeRecordedLine, RecordedCluster, type RecordedLine} from '../source/chat/client/recording.ts';
import type {MessageRange} from '../source/chat/protocol/events.ts';
import type {Slot} from '../source/consensus/index.ts';
import {find} from './element.ts';
import {addressedMode, explain, Page, showTime} from './page.ts';

/** Sends the lines of a real cluster: see `paxos-chat web`. Undefined: the page plays files. */
const address = addressedMode() === 'live' ? document.documentElement.dataset.events : undefined;
const speeds = {'1×': 1, '4×': 4, '16×': 16, '1/4': 0.25};
/** After so many, a browser that follows asks for the present state, and forgets what was before. */
const maxLines = 10_000;
/** Whoever follows sees changes when they arrive, and between them only the clock. */
const frameMs = address ? 500 : 50;

let lines: RecordedLine[] = [];
/** How many lines the screen shows, and the time that it shows, in Unix milliseconds. */
let shown = 0;
let now = 0;
let cluster = new RecordedCluster();
let isPlaying = address !== undefined;
/** Nothing comes from the cluster: the screen shows what was there before. */
let isLost = false;

const clearCaption = () => find('#caption').replaceChildren();
const page = new Page({speeds, frameMs, onFrame, toggle, step, takeInput, onTextClosed: clearCaption});
const timeLine = find<HTMLInputElement>('#line');

/** Shows what was there after so many lines. */
function show(count: number, time = lines[count - 1]?.at ?? 0): void {
	const before = cluster;
	for (const {change} of lines.slice(count < shown ? 0 : shown, count)) {
		if (change.recording) cluster = new RecordedCluster();
		cluster.apply(change);
	}

	shown = count;
	now = time;
	if (cluster !== before) openScreen();
	draw();
}

function draw(): void {
	timeLine.max = `${lines.length}`;
	timeLine.value = `${shown}`;
	const seconds = `${((now - (lines[0]?.at ?? 0)) / 1000).toFixed(1)} s`;
	const clock = isLost ? 'connection lost, trying again' : new Date(now).toLocaleTimeString();
	showTime(isPlaying, page.screen ? (address ? clock : seconds) : '');
	find('.screen').style.opacity = isLost ? '0.5' : '';
	page.screen?.dispatch({type: 'storeUpdate'});
}

function openScreen(): void {
	const faultsDisabledReason = 'here you can only watch';
	page.openScreen({
		client: () => cluster.client,
		monitor: () => cluster.monitor,
		info: {client: '', isReadOnly: true, faultsDisabledReason, startAdvice: 'this page waits for them'},
		nick: 'viewer',
		view: page.screen?.state.view ?? 'split',
		runEffect,
		now: () => now,
		onError: error => {
			isPlaying = false;
			explain('This cannot be shown', [String(error)]);
		},
		draw: (state, input) =>
			cluster.demo
				? drawDemo({...cluster.demo, secondsLeft: null, isHeld: !isPlaying}, state, input)
				: drawScreen(state, input),
	});
}

/** A demonstration has only the keys that hold it and let it go on. */
function takeInput(event: UiEvent): boolean {
	if (!cluster.demo || event.type !== 'key') return false;
	if ('text' in event.key ? event.key.text === ' ' : event.key.name === 'right') toggle();
	return true;
}

function runEffect(effect: Effect): void {
	if (effect.type === 'lookUp') page.screen!.dispatch({type: 'slotFound', found: lookUp(effect.slot)});
	else page.runEffect(effect);
}

/** What is known here about a slot. Messages of loads are not sent. */
function lookUp(slot: Slot): MessageRange {
	const messages = cluster.client.messages.filter(each => each.slot === slot);
	const noOps = irregularSlots(page.screen!.state, page.screen!.input).filter(each => each === slot);
	return {
		after: (messages[0]?.position ?? 1) - 1,
		end: messages.at(-1)?.position ?? 0,
		messages,
		slot: {slot, kinds: [noOps.length > 0 ? 'noOp' : 'message'], from: slot, through: slot, noOps},
	};
}

/** Gets the present state, and then what changes. The browser connects again by itself. */
function follow(url: string): void {
	lines = [];
	shown = 0;
	const source = new EventSource(url + location.search);
	const end = (title: string, text: string) => {
		source.close();
		explain(title, [text]);
	};
	source.onmessage = ({data}) => {
		const line = decodeRecordedLine(data);
		if (!line) return end('Another version', 'The program was updated: load this page again.');
		isLost = false;
		lines.push(line);
		if (isPlaying) show(lines.length);
		else draw();
		if (lines.length < maxLines) return;
		source.close();
		if (isPlaying) follow(url);
	};
	source.onerror = () => {
		isLost = true;
		draw();
		if (source.readyState === EventSource.CLOSED)
			end('No access', 'This chat is closed: open the whole link, with everything behind the question mark.');
	};
}

function askForFile(note = 'It was written by paxos-chat record. You can also drop it here.'): void {
	const input = document.createElement('input');
	input.type = 'file';
	input.addEventListener('change', () => void play(input.files![0]));
	explain('Play a recording', [note], {'Choose a file': () => input.click()});
}

async function play(file: File | undefined): Promise<void> {
	if (!file) return;
	const texts = (await file.text()).split('\n');
	// Behind the last line, or what was written of it when the program was killed.
	texts.pop();
	const decoded = texts.map(decodeRecordedLine);
	const damaged = decoded.indexOf(undefined);
	if (!decoded[0]?.change.recording) return askForFile(`${file.name} is no recording of this version.`);
	if (damaged !== -1) return askForFile(`${file.name} is damaged: line ${damaged + 1} cannot be read.`);
	clearCaption();
	lines = decoded as RecordedLine[];
	shown = 0;
	isPlaying = true;
	show(1);
}

function toggle(): void {
	isPlaying = !isPlaying;
	if (address && isPlaying && lines.length >= maxLines) follow(address);
	// A recording begins again after its end. Whoever follows gets the present state.
	if (isPlaying && (address || shown === lines.length)) show(address ? lines.length : 1);
	else draw();
}

function step(): void {
	isPlaying = false;
	show(Math.min(lines.length, shown + 1));
}

function onFrame(passedMs: number, speed: number): void {
	if (!isPlaying || isLost || lines.length === 0) return;
	const next = lines[shown];
	isPlaying = address !== undefined || next !== undefined;
	// Nothing happens between two recordings.
	const time = next?.change.recording ? next.at : now + Math.min(2 * frameMs, passedMs) * speed;
	const later = lines.findIndex(({at}, index) => index >= shown && at > time);
	show(later === -1 ? lines.length : later, time);
}

find('#terminal textarea').inputMode = 'none';
timeLine.addEventListener('input', () => {
	isPlaying = false;
	show(Number(timeLine.value));
});
addEventListener('dragover', event => event.preventDefault());
addEventListener('drop', event => {
	event.preventDefault();
	if (!address) void play(event.dataTransfer?.files[0]);
});
if (address) follow(address);
else askForFile();
draw();
