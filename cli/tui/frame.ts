import {isUnloaded} from '../../source/chat/client/message-history.ts';
import type {ScreenInput} from './cluster-view.ts';
import {entriesIn} from './conversations.ts';
import {toAscii} from './glyphs.ts';
import {type Geometry, geometry} from './layout.ts';
import {entriesOf} from './menu.ts';
import {conversationBar, conversationColumn} from './panes/conversation-list.ts';
import {dialogRows, menuRows} from './panes/dialogs.ts';
import {eventRows} from './panes/events.ts';
import {connectionProblemSpans, header} from './panes/header.ts';
import {hintBar, unreadKey} from './panes/hints.ts';
import {briefLegend, logRows} from './panes/log-grid.ts';
import {MessageList, unreadCount} from './panes/messages.ts';
import {monitorRows, paneRows, titleOf} from './panes/pane.ts';
import {clusterStrip, detailRows} from './panes/replicas.ts';
import {searchRow} from './panes/search.ts';
import {isTiny} from './screen-size.ts';
import type {Pane, UiState} from './state.ts';
import {formatKey} from './terminal/key-names.ts';
import {
	drawBox,
	fitHeight,
	fitWidth,
	joinColumns,
	overlayRows,
	type Row,
	rowWidth,
	separator,
	span,
} from './text-rows.ts';
import type {ThemeName} from './theme.ts';

/** The content of the whole terminal. Every row is exactly `columns` wide. */
export type Frame = {
	readonly rows: readonly Row[];
	readonly columns: number;
	readonly cursor: {readonly x: number; readonly y: number} | null;
	readonly theme: ThemeName;
};

export function drawFrame(state: UiState, input: ScreenInput): Frame {
	const displayed = state.paused === null ? input : {...input, monitor: state.paused.monitor};
	const {columns, rows} = input;
	const layout = geometry(state, displayed);
	const draw = isTiny(input) ? drawTiny : layout.view === 'split' ? drawSplit : drawSingle;
	const base = draw(state, displayed, layout);
	const fitted = fitHeight(base.rows, rows).map(row => fitWidth(row, columns));
	const shown = withOverlay(state, displayed, {...base, rows: withDivergenceWarning(fitted, displayed)});
	return {columns, theme: state.theme, ...shown, rows: input.info.isAscii ? toAscii(shown.rows) : shown.rows};
}

type BaseFrame = Pick<Frame, 'rows' | 'cursor'>;

function drawTiny(state: UiState, input: ScreenInput): BaseFrame {
	const elsewhere = state.conversations.reduce((sum, each) => sum + each.unreadCount, 0);
	const unread = unreadCount(state, input) + elsewhere;
	const lines = [
		`Window ${input.columns}x${input.rows}, needs 40x10.`,
		`Still connected, ${unread} unread${state.line.text === '' ? '' : ', draft kept'}.`,
	];
	return {rows: lines.map(text => [span(text)]), cursor: null};
}

function drawSingle(state: UiState, input: ScreenInput, layout: Geometry): BaseFrame {
	const {columns, rows} = input;
	const {view, input: inputArea, popup} = layout;
	const isChat = view === 'chat';
	const head: Row[] = [header(state, input, columns)];
	if (isChat || view === 'batch') head.push(fitWidth(clusterStrip(state, input, columns, !isChat), columns));
	const [title, status] = isChat
		? [conversationBar(state, input, columns - 8, layout.listWidth === 0), []]
		: titleOf(state, input, view as Pane);
	head.push(separator(columns, title, status));
	const bottom: Row[] = [];
	const chat = isChat ? drawChat(state, input, layout) : null;
	if (inputArea !== null) {
		const more = moreLabel(chat, state, input);
		const problem = connectionProblemSpans(input, columns - rowWidth(more) - (more.length === 0 ? 4 : 9));
		bottom.push(separator(columns, problem, more), ...inputArea.rows);
	}

	bottom.push(hintRow(state, input));
	const height = Math.max(0, rows - head.length - popup.length - bottom.length);
	const body = fitHeight(chat?.rows ?? paneRows(state, input, view as Pane, columns, height), height);
	const cursor =
		inputArea === null || state.overlay !== null
			? null
			: {x: inputArea.cursor.x, y: head.length + height + popup.length + 1 + inputArea.cursor.y};
	return {rows: [...head, ...body, ...popup, ...bottom], cursor};
}

function drawSplit(state: UiState, input: ScreenInput, layout: Geometry): BaseFrame {
	const {columns, rows} = input;
	const leftWidth = layout.chat!.width + layout.listWidth + 2;
	const rightWidth = columns - leftWidth;
	const height = layout.chat!.height + 2;
	const chat = drawChat(state, input, layout);
	const more = moreLabel(chat, state, input);
	const bar = conversationBar(state, input, leftWidth - 16 - rowWidth(more), layout.listWidth === 0);
	const left = drawBox(
		{
			title: [span('chat'), ...(bar.length === 0 ? [] : [span('  '), ...bar])],
			right: more,
			footRight: connectionProblemSpans(input, leftWidth - 6),
		},
		chat.rows,
		leftWidth,
		height,
	);
	const {replicaCount} = input.info;
	// A second row for warnings, if the log and some events fit below. Many replicas scroll.
	const warnings = height >= 2 * replicaCount + 16 ? 2 : 1;
	const monitorHeight = Math.min(replicaCount + 5 + warnings, Math.max(9, Math.floor(height / 2)));
	const logHeight = Math.min(replicaCount + 5, Math.max(0, height - monitorHeight - 4));
	const eventsHeight = Math.max(0, height - monitorHeight - logHeight);
	const innerWidth = rightWidth - 2;
	const paneBox = (pane: Pane, rows: readonly Row[], height: number, foot: Row) => {
		const [, status] = titleOf(state, input, pane);
		const frame = {title: [span(pane)], right: status, foot};
		return drawBox(frame, rows, rightWidth, height);
	};
	const monitor = monitorRows(state, input, innerWidth, monitorHeight - 2, false);
	const log = logRows(state, input, innerWidth, logHeight - 2, false);
	const events = eventRows(state, input, innerWidth, eventsHeight - 2);
	const right = [
		...paneBox('monitor', monitor, monitorHeight, []),
		...(logHeight < 4 ? [] : paneBox('log', log, logHeight, briefLegend(input))),
		...(eventsHeight < 3 ? [] : paneBox('events', events, eventsHeight, [])),
	];
	const inputRows = drawBox(
		{title: [], isFocused: true},
		layout.input!.rows,
		columns,
		layout.input!.rows.length + 2,
	);
	const all = [
		header(state, input, columns),
		...joinColumns(left, right),
		...inputRows,
		hintRow(state, input),
	].slice(-rows);
	const y = 1 + height + 1 + layout.input!.cursor.y;
	const withPopup =
		layout.popup.length === 0
			? all
			: overlayRows(all, layout.popup, 0, 1 + height - layout.popup.length, columns);
	return {
		rows: withPopup,
		cursor: state.overlay === null ? {x: layout.input!.cursor.x + 1, y} : null,
	};
}

/** The messages at the bottom of their space, and the list of conversations beside them if it fits. */
function drawChat(
	state: UiState,
	input: ScreenInput,
	{chat, listWidth}: Geometry,
): ReturnType<MessageList['visibleRows']> {
	const {width, height} = chat!;
	const {rows, ...range} = new MessageList(state, input, width).visibleRows(state.anchor, height);
	const padded = [...fitHeight([], height - rows.length), ...rows];
	if (listWidth === 0) return {rows: padded, ...range};
	const list = conversationColumn(state, input, listWidth, height);
	return {
		rows: joinColumns(
			padded.map(row => fitWidth(row, width)),
			list,
		),
		...range,
	};
}

/** How much is below the messages that are shown, and how much of it is unread; or, at the end of the chat, how much above them is unread. */
function moreLabel(
	chat: Pick<ReturnType<MessageList['visibleRows']>, 'from' | 'below'> | null,
	state: UiState,
	input: ScreenInput,
): Row {
	if (chat === null) return [];
	const {from, below} = chat;
	if (state.anchor === null) {
		if (state.firstUnread === null || state.firstUnread >= from) return [];
		const hasGap = entriesIn(state, input).some(
			each => isUnloaded(each) && each.position >= state.firstUnread!,
		);
		return [
			span(`${formatKey(unreadKey)}: ${hasGap ? '' : `${unreadCount(state, input)} `}new above`, 'accent'),
		];
	}

	const entries = below === 0 ? [] : entriesIn(state, input).slice(-below);
	// Messages that are not loaded are not counted.
	const atLeast = entries.some(isUnloaded) ? '+' : '';
	const unread = unreadCount(
		state,
		input,
		entries.flatMap(each => (isUnloaded(each) ? [] : each)),
	);
	return [span(`-MORE(${below}${atLeast}${unread === 0 ? '' : `, ${unread}${atLeast} new`})-`, 'accent')];
}

function hintRow(state: UiState, input: ScreenInput): Row {
	const {overlay} = state;
	if (overlay?.type === 'search' || state.search !== null)
		return fitWidth(searchRow(state, input), input.columns);
	return hintBar(state, input);
}

function withDivergenceWarning(rows: readonly Row[], {monitor, columns}: ScreenInput): readonly Row[] {
	if (monitor.agreement.state !== 'diverged') return rows;
	return rows.map((row, index) =>
		index === 1
			? fitWidth([span(`  !! ${monitor.agreement.description}`.padEnd(columns), 'alarm')], columns)
			: row,
	);
}

function withOverlay(state: UiState, input: ScreenInput, base: BaseFrame): BaseFrame {
	const {columns, rows} = input;
	const {overlay} = state;
	if (isTiny(input)) return base;
	if (overlay === null || overlay.type === 'search') {
		if (!state.showsDetail) return base;
		const detail = detailRows(state, input);
		const width = Math.min(columns, Math.max(50, ...detail.map(rowWidth)) + 3);
		const box = drawBox(
			{
				title: [span(`r${state.selectedReplica}`, 'bold')],
				foot: [span('Esc closes', 'dim')],
				isFocused: true,
			},
			detail,
			width,
			Math.min(rows - 2, detail.length + 2),
		);
		return centered(base, box, input);
	}

	const entries = (query: string) => entriesOf(query, state, input);
	const box =
		overlay.type === 'menu'
			? menuRows(overlay, entries(overlay.query), entries('').length, columns, rows - 2)
			: dialogRows(overlay, input);
	return centered({...base, cursor: null}, box, input);
}

function centered(
	{rows: base, cursor}: BaseFrame,
	box: readonly Row[],
	{columns, rows}: ScreenInput,
): BaseFrame {
	const width = Math.max(...box.map(rowWidth));
	const x = Math.max(0, Math.floor((columns - width) / 2));
	const y = Math.max(0, Math.floor((rows - box.length) / 2));
	return {rows: overlayRows(base, box, x, y, columns), cursor};
}
