import type {ScreenInput} from './cluster-view.ts';
import {sidebarWidths} from './panes/conversation-list.ts';
import {type InputBox, inputBox} from './panes/input.ts';
import {innerSize, type Size} from './panes/pane.ts';
import {type ScreenView, shownView, showsChat} from './screen-size.ts';
import type {KeyScope} from './slash-commands/command.ts';
import type {UiState} from './state.ts';

export type ClusterPaneName = 'monitor' | 'load' | 'log' | 'events';

/** The outer size of each pane that is shown. */
export type PaneSizes = Readonly<Partial<Record<ClusterPaneName | 'rooms' | 'people' | 'chat', Size>>>;

/** The screen layout: the single source of pane sizes for Ink, the browser and scrolling. */
export type Layout = {
	readonly sizes: PaneSizes;
	/** Whether the cluster panes are above the chat rather than beside it. */
	readonly isStacked: boolean;
	/** The wrapped input line; null on screens without one. */
	readonly input: InputBox | null;
};

const borderRows = 2;
/** The rows reserved for the People pane when the room list is long. */
const minPeopleHeight = 5;
/** The width that the sidebar must leave to the chat pane: 55 columns of text, with time, nick and border. */
const minChatWidth = 76;
/** The smallest window in which the cluster's panes fit beside the chat. */
const sideBySide = {columns: 110, rows: 28};
const clusterPercent = 45;
const minClusterWidth = 52;

export function layoutOf(state: UiState, input: ScreenInput): Layout {
	const {columns: width, rows, info} = input;
	const view = shownView(state.view, input);
	// Reserve rows for the header, the hint bar and the divergence warning.
	const height = rows - 2 - (input.monitor.agreement.state === 'diverged' ? 1 : 0);
	if (!showsChat(view))
		return {sizes: clusterSizes(view, {width, height}, info.replicaCount), isStacked: true, input: null};
	const line = inputBox(state, input, width - 2, height - 6);
	const body = {width, height: height - line.rows.length - borderRows};
	if (view === 'chat') return {sizes: chatSizes(body, state, input), isStacked: true, input: line};
	const isStacked = width < sideBySide.columns || rows < sideBySide.rows;
	return {sizes: splitSizes(body, isStacked, state, input), isStacked, input: line};
}

/** Returns the size of the message area, or null in views without the chat. */
export function messageArea(state: UiState, input: ScreenInput): Size | null {
	const {chat} = layoutOf(state, input).sizes;
	return chat ? {width: innerSize(chat).width - 2, height: Math.max(1, innerSize(chat).height)} : null;
}

/** Whether a question, the menu or the list of search results lies over the panes. */
export const isCovered = ({mode}: UiState): boolean =>
	['ambiguous', 'dialog', 'menu', 'search'].includes(mode.type);

/** Whether the view has a use for the sidebar. The split view does without it for a single conversation. */
export const needsSidebar = ({view, conversations}: UiState): boolean =>
	view === 'chat' || conversations.length > 1;

function chatSizes({width, height}: Size, state: UiState, input: ScreenInput): PaneSizes {
	const {min, wanted} = sidebarWidths(state, input);
	const sidebarWidth = Math.min(wanted, width - minChatWidth);
	const isWanted = state.hasSidebar && needsSidebar(state);
	if (!isWanted || sidebarWidth < min || height < 8) return {chat: {width, height}};
	const wantedHeight = Math.min(state.conversations.length + borderRows, height - minPeopleHeight);
	const roomsHeight = Math.max(Math.floor(height / 2), wantedHeight);
	return {
		rooms: {width: sidebarWidth, height: roomsHeight},
		people: {width: sidebarWidth, height: height - roomsHeight},
		chat: {width: width - sidebarWidth, height},
	};
}

function splitSizes(
	{width, height}: Size,
	isStacked: boolean,
	state: UiState,
	input: ScreenInput,
): PaneSizes {
	const {replicaCount} = input.info;
	if (isStacked) {
		// Show up to five replicas, a heading and a warning row, provided that the chat keeps three rows.
		const maxHeight = Math.max(Math.floor(height / 2), Math.min(9, height - 5));
		const monitor = {width, height: Math.min(replicaCount + 2 + borderRows, maxHeight)};
		return {monitor, ...chatSizes({width, height: height - monitor.height}, state, input)};
	}

	const clusterWidth = Math.max(minClusterWidth, Math.floor((width * clusterPercent) / 100));
	return {
		...chatSizes({width: width - clusterWidth, height}, state, input),
		...overviewSizes({width: clusterWidth, height}, replicaCount, false),
	};
}

function clusterSizes(
	view: Exclude<ScreenView, 'chat' | 'split'>,
	size: Size,
	replicaCount: number,
): PaneSizes {
	const {width, height} = size;
	if (view === 'monitor') return overviewSizes(size, replicaCount, true);
	const monitorHeight = replicaCount + 2 + borderRows;
	// These views also show the replica table if that leaves enough rows for their own pane.
	const ownHeight = {log: replicaCount + 15, events: 16, batch: 11}[view];
	const hasMonitor = height - monitorHeight >= ownHeight;
	const rest = height - (hasMonitor ? monitorHeight : 0);
	const monitor = hasMonitor ? {monitor: {width, height: monitorHeight}} : {};
	const eventsBelowLoad = rest < 15 ? 0 : Math.max(4, Math.floor(rest / 4));
	const eventsHeight = {log: rest - ownHeight, events: 0, batch: eventsBelowLoad}[view];
	const hasEvents = eventsHeight >= 4;
	return {
		...monitor,
		...(hasEvents && {events: {width, height: eventsHeight}}),
		[view === 'batch' ? 'load' : view]: {width, height: rest - (hasEvents ? eventsHeight : 0)},
	};
}

/** Divides a column among the replica table, the log and the events, in that order of priority. */
export function overviewSizes({width, height}: Size, replicaCount: number, wantsDetails: boolean): PaneSizes {
	// Allow for the table's heading, throughput and warnings. A long list of replicas scrolls.
	const wanted = replicaCount + borderRows + (height >= 2 * replicaCount + 18 ? 4 : 3);
	const monitorHeight = Math.min(wanted, Math.max(10, Math.floor(height / 2)));
	const rest = height - monitorHeight;
	if (rest < 3) return {monitor: {width, height}};
	const monitor = {width, height: monitorHeight};
	const logHeight = replicaCount + borderRows + (wantsDetails && rest >= replicaCount + 14 ? 6 : 3);
	if (rest >= logHeight + 3)
		return {monitor, log: {width, height: logHeight}, events: {width, height: rest - logHeight}};
	return rest >= logHeight - 2
		? {monitor, log: {width, height: rest}}
		: {monitor, events: {width, height: rest}};
}

/** Returns the active key scopes in lookup order, most specific first. */
export function keyScopesOf({mode, view}: UiState): readonly KeyScope[] {
	if (mode.type === 'normal') return showsChat(view) ? ['line', 'anywhere'] : [view, 'panes', 'anywhere'];
	if (mode.type === 'popup') return ['popup', 'line', 'anywhere'];
	return mode.type === 'message' ? [mode.isReacting ? 'reaction' : 'message', 'anywhere'] : [mode.type];
}
