import {stripVTControlCharacters} from 'node:util';
import {expect} from '@jest/globals';
import {renderToString} from 'ink';
import {createElement} from 'react';
import {App} from '../../cli/tui/components/app.tsx';
import type {MonitoredReplica, MonitorSnapshot} from '../../source/chat/admin/monitor/monitor-store.ts';
import type {ClientSnapshot} from '../../source/chat/client/store/client-store.ts';
import type {PendingMessage} from '../../source/chat/client/store/pending-messages.ts';
import {Renames} from '../../source/chat/model/people/names.ts';
import type {Status} from '../../source/chat/model/protocol/events.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {ScreenInput} from '../../source/screen/cluster-view.ts';
import type {Key} from '../../source/screen/key-names.ts';
import {drawScreen, type ScreenContent} from '../../source/screen/screen-content.ts';
import {ScreenController, type ScreenControllerOptions} from '../../source/screen/screen-controller.ts';
import {
	type Conversation,
	current,
	initialUiState,
	newConversation,
	type UiState,
	type UpdateResult,
	withCurrent,
} from '../../source/screen/state.ts';
import {filler, type Row, textOf, widthOf} from '../../source/screen/text/text-rows.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {update} from '../../source/screen/update/update.ts';
import {statusOf as firstStatusOf} from '../chat/client/fake-replica.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';

export const news = {type: 'storeUpdate'} as const;
export const noon = new Date(2026, 10, 23, 12, 0, 0).getTime();
const ownClient = 'a'.repeat(32);
const otherClient = 'b'.repeat(32);

export const chatMessageOf = (position: number, change: Partial<ChatMessage> = {}): ChatMessage => ({
	position,
	slot: position + 1,
	client: otherClient,
	sequence: position,
	author: personOf(change.nick ?? 'bob'),
	nick: 'bob',
	text: `message ${position}`,
	at: noon - 100_000 + position * 1000,
	...change,
});

export const pendingOf = (change: Partial<PendingMessage> = {}): PendingMessage => ({
	key: 1,
	client: ownClient,
	sequence: null,
	nick: 'alice',
	text: 'on its way',
	state: 'queued',
	replicas: [],
	retries: 0,
	sinceMs: noon,
	...change,
});

export function statusOf(id: ReplicaId, change: Partial<Status> = {}): Status {
	return firstStatusOf(id, {
		view: 6,
		leader: 1,
		role: id === 1 ? 'leader' : 'follower',
		accepted: 20,
		decided: 20,
		delivered: 20,
		now: noon,
		appliedSlot: 20,
		messages: 19,
		hash: '7'.repeat(64),
		hashSlot: 20,
		clients: 1,
		faults: {loss: 0, isIsolated: false, dropped: 0},
		counts: {retriesAnswered: 0, viewsEntered: 1, noOps: 0},
		slotStates: {from: 1, states: 'E'.repeat(20), views: Array.from({length: 20}, () => 6)},
		...change,
	});
}

export const monitoredReplicaOf = (
	id: ReplicaId,
	change: Partial<MonitoredReplica> = {},
): MonitoredReplica => ({
	id,
	address: `127.0.0.1:${7100 + id}`,
	state: 'up',
	sinceMs: noon - 60_000,
	status: statusOf(id),
	lastSeenAt: noon,
	roundTripMs: 3,
	isConnected: true,
	reachedBy: [],
	description: '',
	killedBy: null,
	isStarting: false,
	...change,
});

export const downReplica = (id: ReplicaId): MonitoredReplica =>
	monitoredReplicaOf(id, {
		state: 'down',
		isConnected: false,
		roundTripMs: null,
		isStopped: true,
		description: 'is not running',
		sinceMs: noon - 120_000,
	});

export const reporting = (id: ReplicaId, change: Partial<Status>): MonitoredReplica =>
	monitoredReplicaOf(id, {status: statusOf(id, change)});

/** Returns three replicas that all report the same status. */
export const allReporting = (change: Partial<Status>) => [0, 1, 2].map(id => reporting(id, change));

/** Returns `count` healthy replicas, with `others` replacing those that have the same id. */
export const replicasOf = (count: number, ...others: readonly MonitoredReplica[]) =>
	Array.from({length: count}, (_, id) => others.find(other => other.id === id) ?? monitoredReplicaOf(id));

/** Status fields for a log with two no-ops and a hole. */
export const statusWithHole = {
	slotStates: {from: 1, states: 'EENEENEE-DDA', views: Array.from({length: 12}, () => 6)},
	appliedSlot: 8,
	decided: 11,
	accepted: 12,
	holes: [9],
};

export function screenInputOf(
	change: {
		readonly connection?: Partial<ClientSnapshot['connection']>;
		readonly client?: Partial<ClientSnapshot>;
		readonly monitor?: Partial<MonitorSnapshot>;
		readonly info?: Partial<ScreenInput['info']>;
		readonly columns?: number;
		readonly rows?: number;
		readonly now?: number;
	} = {},
): ScreenInput {
	const replicas = change.monitor?.replicas ?? replicasOf(5);
	return {
		client: {
			connection: {
				state: 'online',
				sinceMs: noon - 10_000,
				replica: 1,
				address: '127.0.0.1:7101',
				roundTripMs: 4,
				retryAt: null,
				description: 'online via r1',
				...change.connection,
			},
			serviceState: null,
			hasFaultInjection: true,
			people: null,
			hasAllPeople: true,
			guests: [],
			members: [],
			rooms: [],
			redacted: new Map(),
			profile: null,
			renames: new Renames(),
			readMarks: [],
			messages: [],
			entries: change.client?.messages ?? [],
			lastPosition: change.client?.messages?.at(-1)?.position ?? 0,
			originals: new Map(),
			amendments: [],
			isLoading: false,
			pending: [],
			...change.client,
		},
		monitor: {
			agreement: {
				state: 'identical',
				comparedAt: 20,
				hashes: replicas.map(({id}) => ({id, hash: '7'.repeat(64)})),
				leftOut: [],
				description: 'identical up to slot 20 on r0 r1 r2 r3 r4',
			},
			throughput: {perSecond: 418, history: [1, 5, 9, 418]},
			events: [],
			...change.monitor,
			replicas,
		},
		info: {
			replicaCount: replicas.length,
			client: ownClient,
			isMember: false,
			hasChat: true,
			isReadOnly: false,
			isAscii: false,
			ownsReplicas: false,
			faultsDisabledReason: null,
			startupStatus: null,
			startAdvice: 'start one: paxos-chat cluster',
			...change.info,
		},
		columns: change.columns ?? 120,
		rows: change.rows ?? 36,
		now: change.now ?? noon,
		setBackMs: 0,
	};
}

/** Returns a fresh state. The fields of a `Conversation` apply to the current one. */
export function uiStateOf(change: Partial<UiState & Conversation> = {}): UiState {
	const {own = [], others = []} = Object.groupBy(Object.entries(change), ([key]) =>
		key in newConversation('') ? 'own' : 'others',
	);
	const conversations = [...new Set(['#main', change.conversation ?? '#main'])].map(newConversation);
	const initial = initialUiState({nick: 'alice', view: change.view ?? 'split', theme: 'dark', conversations});
	return withCurrent({...initial, ...Object.fromEntries(others)}, Object.fromEntries(own));
}

/** Returns the state together with the fields of its current conversation. */
export const shownIn = (state: UiState) => ({...state, ...current(state)});

/** Returns the text that Ink draws for this content. */
const renderText = (content: ScreenContent): string =>
	stripVTControlCharacters(
		renderToString(createElement(App, {content}), {columns: content.columns}),
	).replaceAll(filler, '');

/** Renders a frame, asserts that it fills the window and that no pane is clipped, and returns its text. */
export function expectWholeScreen(content: ScreenContent): string {
	const text = renderText(content);
	const lines = text.split('\n');
	const {columns, rows, panes, isAscii} = content;
	expect({text, height: lines.length, tooWide: lines.filter(line => widthOf(line) > columns)}).toEqual({
		text,
		height: rows,
		tooWide: [],
	});
	if (isAscii || panes.dialog || panes.completions) return text;
	// Without an overlay, every pane row must reach the right edge and every corner must be visible.
	const count = Object.values(panes).filter(Boolean).length;
	const broken = lines.filter(
		line => /^[│╭╰]/.test(line) && (widthOf(line) !== columns || !/[│╮╯]$/.test(line)),
	);
	const corners = Array.from('╭╮╰╯', corner => text.split(corner).length - 1);
	expect({text, broken, corners}).toEqual({text, broken: [], corners: [count, count, count, count]});
	return text;
}

export const pictureOf = (state: UiState, input = screenInputOf()): string =>
	renderText(drawScreen(state, input));

/** Returns the text of one pane, without its border or trailing spaces. */
export const paneText = (
	name: keyof ScreenContent['panes'],
	state: UiState,
	input = screenInputOf(),
): string =>
	drawScreen(state, input)
		.panes[name]!.rows.map(row => `${textOf(row).trimEnd()}\n`)
		.join('');

/** Returns every styled span in a frame. */
export function spansOf(state: UiState, input: ScreenInput): Row {
	const {header, banner, panes, hints} = drawScreen(state, input);
	const inPanes = Object.values(panes).flatMap(pane =>
		pane ? [pane.title, pane.status, ...pane.rows, pane.footer, pane.footerRight] : [],
	);
	return [header?.left ?? [], header?.right ?? [], ...banner, ...inPanes, hints ?? []].flat();
}

/** Creates a controller whose stores always return `input`. It is closed after the test. */
export function createScreen(input: ScreenInput, options: Partial<ScreenControllerOptions> = {}) {
	const source = <Snapshot>(snapshot: Snapshot) => ({getSnapshot: () => snapshot, subscribe: () => () => {}});
	const {client, monitor, info, columns, rows} = input;
	return closeAfterTest(
		new ScreenController({
			client: source(client),
			monitor: source(monitor),
			info,
			initialState: uiStateOf(),
			size: () => ({columns, rows}),
			runEffect: () => {},
			...options,
		}),
	);
}

/** Parses a script of space-separated key names. Text in single quotes is typed literally. */
export function parseKeyScript(script: string): readonly Key[] {
	return (script.match(/'[^']*'|\S+/g) ?? []).map(word =>
		word.startsWith("'") ? {text: word.slice(1, -1)} : /^[!-~]$/.test(word) ? {text: word} : {name: word},
	);
}

export function press(uiState: UiState, script: string, input = screenInputOf()): UpdateResult {
	const events = parseKeyScript(script).map((key): UiEvent => ({type: 'key', key}));
	return applyEvents(uiState, events, input);
}

/** Types a line into a fresh UI state and presses Enter. */
export const enterLine = (line: string, input?: ScreenInput): UpdateResult =>
	press(uiStateOf(), `'${line}' enter`, input);

/** Presses keys in the monitor view with `selectedReplica` selected. */
export const pressAt = (selectedReplica: ReplicaId, script: string, input?: ScreenInput): UpdateResult =>
	press(uiStateOf({view: 'monitor', selectedReplica}), script, input);

export function applyEvents(state: UiState, events: readonly UiEvent[], input: ScreenInput): UpdateResult {
	return events.reduce<UpdateResult>(
		(before, event) => {
			const {state: after, effects} = update(before.state, event, input);
			return {state: after, effects: [...before.effects, ...effects]};
		},
		{state, effects: []},
	);
}
