import {
	decodeRecordedLine,
	RecordedCluster,
	type RecordedLine,
} from '../../source/chat/admin/monitor/recording.ts';
import type {ConnectionStatus} from '../../source/chat/client/store/client-store.ts';
import {isUnloaded} from '../../source/chat/client/store/message-history.ts';
import {decodeMessagePage} from '../../source/chat/model/protocol/client-codec.ts';
import type {MessageRange} from '../../source/chat/model/protocol/events.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import type {Slot} from '../../source/consensus/index.ts';
import {entriesIn, partOf} from '../../source/screen/conversations.ts';
import {drawDemo} from '../../source/screen/demo-content.ts';
import type {Effect} from '../../source/screen/effects.ts';
import {irregularSlots} from '../../source/screen/panes/log-grid.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {find} from '../element.ts';
import {addressedMode} from '../mode.ts';
import {explain, Page, showTime} from '../page.ts';
import {recall, remember} from '../tab-storage.ts';
import {EarlierMessages} from './earlier-messages.ts';
import {askHistory, followStream, keepAskingHistory} from './event-stream.ts';

/** Whether the page follows `paxos-chat web`. Otherwise it plays recordings. */
const isLive = addressedMode() === 'live';
const speeds = {'1×': 1, '4×': 4, '16×': 16, '1/4': 0.25};
/** After this many lines, a live viewer discards its timeline and reconnects, which bounds its memory. */
const maxLines = 10_000;
/** A browser cannot hold a much longer string. */
const maxFileBytes = 500_000_000;
/** A live viewer redraws whenever a line arrives, so its frames only advance the clock. */
const frameMs = isLive ? 500 : 50;

let lines: RecordedLine[] = [];
/** The playback position: the number of lines applied, and the displayed time in Unix milliseconds. */
let shown = 0;
let now = 0;
let cluster = new RecordedCluster();
let isPlaying = isLive;
/** Why the screen shows stale data, and since when by the recording's clock; null while it is connected. */
let loss: Pick<ConnectionStatus, 'description' | 'sinceMs'> | null = null;

const port = Number(document.documentElement.dataset.port);
const earlier = new EarlierMessages(
	{
		readRoom: async (room, signal) => decodeMessagePage(await keepAskingHistory(port, {room}, signal)),
		readChanged: async (after, through) =>
			decodeMessagePage(
				await askHistory(port, {after: `${after}`, through: `${through}`, cluster: clusterId}),
			),
	},
	draw,
);
/** The cluster that the page's messages come from. */
let clusterId = '';

const clearCaption = () => find('#caption').replaceChildren();
const page = new Page({speeds, frameMs, onFrame, toggle, step, takeInput, onTextClosed: clearCaption});
const timeLine = find<HTMLInputElement>('#line');

/**
 * Appends a line, and erases the texts that it redacts or deletes from earlier ones, so rewinding cannot show
 * them.
 */
function addLine(line: RecordedLine): void {
	const {redacted = [], revised} = line.change;
	const emptied = revised?.messages.filter(({text}) => text === '') ?? [];
	const positions = new Set([
		...redacted.map(([position]) => position),
		...emptied.map(({position}) => position),
	]);
	const erase = (message: ChatMessage): ChatMessage => {
		const reference = message.target?.reference;
		// An edit repeats the text of the message that it changes.
		if (!positions.has(reference?.kind === 'edit' ? reference.position : message.position)) return message;
		return emptied.find(({position}) => position === message.position) ?? {...message, text: ''};
	};
	if (positions.size > 0) {
		lines = lines.map(each => mapMessages(each, erase));
		earlier.redact(redacted);
		// A paused screen may be showing one of the texts.
		cluster.apply({revised: revised && {...revised, messages: emptied}, redacted});
	}

	lines.push(line);
}

function mapMessages({at, change}: RecordedLine, map: (message: ChatMessage) => ChatMessage): RecordedLine {
	const [messages, revised] = [change.messages, change.revised].map(
		page => page && {...page, messages: page.messages.map(map)},
	);
	return {at, change: {...change, messages, revised}};
}

/** Shows the state after the first `count` lines. */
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
	const clock = new Date(now).toLocaleTimeString();
	showTime(isPlaying, loss?.description ?? (page.screen ? (isLive ? clock : seconds) : ''));
	find('#toolbar').classList.toggle('idle', !page.screen);
	find('#screens').hidden = !page.screen || cluster.demo !== undefined;
	find('.screen').style.opacity = loss ? '0.5' : '';
	page.screen?.dispatch({type: 'storeUpdate'});
	page.drawRooms();
	followRoom();
}

/**
 * Remembers the open room of a live page for a reload, and loads its latest messages if any may be missing.
 */
function followRoom(): void {
	if (!isLive || !page.screen) return;
	const {state, input} = page.screen;
	remember('room', state.conversation);
	if (entriesIn(state, input).some(isUnloaded)) void earlier.load(partOf(state));
}

function openScreen(): void {
	const faultsDisabledReason = 'this page is read-only';
	page.openScreen({
		client: () => {
			const client = isLive ? earlier.addTo(cluster.client) : cluster.client;
			return loss
				? {...client, connection: {...client.connection, ...loss, state: 'offline', retryAt: null}}
				: client;
		},
		monitor: () => cluster.monitor,
		info: {client: '', isReadOnly: true, faultsDisabledReason, startAdvice: 'this page keeps trying'},
		nick: 'viewer',
		view: 'split',
		keepsView: true,
		room: isLive ? recall('room') : undefined,
		runEffect,
		now: () => now,
		onError: error => {
			isPlaying = false;
			explain('This cannot be shown', [String(error)]);
		},
		draw: (state, input) =>
			cluster.demo
				? drawDemo({...cluster.demo, secondsLeft: null, isPaused: !isPlaying}, state, input)
				: drawScreen(state, input),
	});
	page.screen!.subscribe(followRoom);
}

/** In a recorded demo, Space and Right toggle playback, and other keys do nothing. */
function takeInput(event: UiEvent): boolean {
	if (!cluster.demo || event.type !== 'key') return false;
	if ('text' in event.key ? event.key.text === ' ' : event.key.name === 'right') toggle();
	return true;
}

function runEffect(effect: Effect): void {
	if (effect.type === 'lookUp') page.screen!.dispatch({type: 'slotFound', found: lookUp(effect.slot)});
	else page.runEffect(effect);
}

/** Describes a slot from the data on this page, which does not include the messages of load tests. */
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

/** Streams the current state and then every change. */
function follow(): void {
	const lose = (description: string) => {
		loss = {description, sinceMs: now};
		draw();
	};
	const end = (title: string, text: string) => {
		lines = [];
		shown = 0;
		cluster = new RecordedCluster();
		earlier.clear();
		page.closeScreen();
		find('#terminal').hidden = true;
		lose('disconnected');
		explain(title, [text]);
		return false;
	};
	void followStream(port, {
		onOpen(id) {
			void earlier.keep(cluster.client.entries);
			clusterId = id || clusterId;
		},
		onData(data) {
			if (data === 'ended') return end('This link has ended', 'Ask whoever runs the chat for a new one.');
			if (data.startsWith('amended ')) {
				earlier.amend(decodeMessagePage(JSON.parse(data.slice('amended '.length)))?.messages ?? []);
				return true;
			}

			const line = decodeRecordedLine(data);
			if (!line) return end('Another version', 'The server was updated. Reload this page.');
			loss = null;
			addLine(line);
			if (isPlaying) show(lines.length);
			else draw();
			if (lines.length < maxLines) return true;
			if (isPlaying) followAnew();
			return false;
		},
		onLost: () => lose('connection lost, reconnecting'),
		onRefused: () =>
			end(
				'No access',
				'This chat is private. Open the full link, including the part after the question mark. If that link has ended, ask for a new one.',
			),
	});
}

/** Discards the timeline, and follows the stream from the present. */
function followAnew(): void {
	lines = [];
	shown = 0;
	follow();
}

function askForFile(note = 'Choose a file written by paxos-chat record, or drop it on this page.'): void {
	const input = document.createElement('input');
	input.type = 'file';
	input.addEventListener('change', () => void play(input.files![0]));
	explain('Play a recording', [note], {'Choose a file': () => input.click()});
}

async function play(file: File | undefined): Promise<void> {
	if (!file) return;
	if (file.size > maxFileBytes)
		return askForFile(`${file.name} exceeds 500 MB. To play its beginning, copy it with head -c 500000000.`);
	const texts = decodeText(new Uint8Array(await file.arrayBuffer())).split('\n');
	// The last element is empty, or a partial line if the recorder was killed.
	texts.pop();
	const decoded = texts.map(decodeRecordedLine);
	const damaged = decoded.indexOf(undefined);
	if (!decoded[0]?.change.recording)
		return askForFile(`${file.name} is not a recording, or was made by another version.`);
	if (damaged === -1) clearCaption();
	else askForFile(`Line ${damaged + 1} of ${file.name} is damaged, so playback ends before it.`);
	lines = [];
	shown = 0;
	for (const line of damaged === -1 ? decoded : decoded.slice(0, damaged)) addLine(line!);
	isPlaying = true;
	show(1);
}

function toggle(): void {
	isPlaying = !isPlaying;
	if (isLive && isPlaying && lines.length >= maxLines) followAnew();
	// A finished recording restarts, and a live viewer jumps to the present.
	if (isPlaying && (isLive || shown === lines.length)) show(isLive ? lines.length : 1);
	else draw();
}

function step(): void {
	isPlaying = false;
	show(Math.min(lines.length, shown + 1));
}

function onFrame(passedMs: number, speed: number): void {
	if (!isPlaying || loss || lines.length === 0) return;
	const next = lines[shown];
	isPlaying = isLive || next !== undefined;
	// Skip the gap between two concatenated recordings.
	const time = next?.change.recording ? next.at : now + Math.min(2 * frameMs, passedMs) * speed;
	const later = lines.findIndex(({at}, index) => index >= shown && at > time);
	show(later === -1 ? lines.length : later, time);
}

// Only a tap on the input line opens the on-screen keyboard, which would cover half of the chat.
const textArea = find('#terminal textarea');
textArea.inputMode = 'none';
find('#terminal').addEventListener('pointerdown', ({target}) => {
	textArea.inputMode = (target as Element).closest('.pane.input') ? 'text' : 'none';
});
timeLine.addEventListener('input', () => {
	isPlaying = false;
	show(Number(timeLine.value));
});
addEventListener('dragover', event => event.preventDefault());
addEventListener('drop', event => {
	event.preventDefault();
	if (!isLive) void play(event.dataTransfer?.files[0]);
});
if (isLive) follow();
else askForFile();
draw();
