import type {ChatMessage} from '../../chat/model/state/types.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import {searchable} from '../../chat/model/text/searchable.ts';
import {countOf} from '../../common/text/count-of.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {formatDate, formatTime, type ScreenInput} from '../cluster-view.ts';
import {conversationOf, labelFrom, spacedLabel} from '../conversations.ts';
import {historyMatches} from '../input-history.ts';
import {sliceLine, withMatches} from '../message-text/styled-lines.ts';
import type {SearchState} from '../modes.ts';
import {isComplete, parseQuery, resultsOf, selectedIndex} from '../search-results.ts';
import type {UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {
	fill,
	fitWidth,
	type Row,
	rowWidth,
	selectedRow,
	sliceRow,
	span,
	truncateName,
	widthOf,
} from '../text/text-rows.ts';
import {nickTone, type Tone} from '../text/theme.ts';
import {createPane, innerSize, type PaneContent, type Size} from './pane.ts';

const maxPaneWidth = 140;
const maxNameWidth = 16;
/**
 * The fewest columns for a result's text beside its labels. If there are fewer, the text gets a row of its
 * own.
 */
const minTextWidth = 30;

const helpLines = [
	'Type words; a message must contain them all, in any order.',
	'from:NICK          only what this person wrote',
	'in:#ROOM           only this room',
	'in:@NICK           only this private conversation',
	'after:2026-03-31   only from this day on',
	'before:2026-03-31  only before this day',
	'thread:12          only the thread of message 12',
];

/** The lines are short enough for the narrowest window. */
const dateHelpLines = ['Write a date in local time, as', 'after:2026-03-31 or', 'before:2026-03-31T14:30'];

export const searchSize = ({columns, rows}: ScreenInput): Size => ({
	width: Math.min(columns, maxPaneWidth),
	height: rows - 2,
});

export function searchPane(search: SearchState, state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {width, height} = innerSize(size);
	const typed = [span(search.query, 'bold'), span(' ', 'inverse')];
	const end = Math.max(rowWidth(typed), width - 3);
	const queryRow = [span(' > ', 'dim'), ...sliceRow(typed, end - (width - 3), end).row];
	const title = [span('Search', 'bold')];
	const query = parseQuery(search.query, state.conversation);
	const helpPane = (lines: readonly string[], tone: Tone) =>
		createPane(size, [queryRow, [], ...lines.map(line => [span(`   ${line}`, tone)])], {title}, 'accent');
	const previous =
		state.lastSearch && !input.info.isTouchScreen
			? [`Ctrl+S             back to "${state.lastSearch.query}"`]
			: [];
	if (query === null) return helpPane([...helpLines, ...previous], 'dim');
	if (query.period === null) return helpPane(dateHelpLines, 'warn');

	const results = resultsOf(search, state, input);
	const selected = selectedIndex(search, results);
	const labelsOf = createLabels(results, state, input);
	const labelWidth = results[0] ? rowWidth(labelsOf(results[0])) : 0;
	const isStacked = width - labelWidth - 3 < minTextWidth;
	const count = Math.max(1, Math.floor((height - 1) / (isStacked ? 2 : 1)));
	const first = Math.max(0, Math.min(selected - Math.floor(count / 2), results.length - count));
	const rows = results.slice(first, first + count).flatMap((message, index) => {
		const isSelected = first + index === selected;
		const head = [span(`${isSelected ? glyphs.selected : ' '} `), ...labelsOf(message)];
		const text = excerpt(message.text, query.words, width - 3 - (isStacked ? 2 : labelWidth));
		const block = isStacked ? [head, [fill(4), ...text]] : [[...head, ...text]];
		return isSelected ? block.map(row => selectedRow(row, width)) : block;
	});
	const total = `${results.length}${isComplete(search) ? '' : '+'}`;
	const status = results.length === 0 ? [] : [span(`${selected + 1} of ${total}`, 'dim')];
	const footer = coverageOf(search, results.length, input);
	return createPane(size, [queryRow, ...rows], {title, status, footer}, 'accent');
}

/** Returns a function that lays out the conversation, author and time of a result in aligned columns. */
function createLabels(
	results: readonly ChatMessage[],
	state: UiState,
	{client, now, setBackMs}: ScreenInput,
) {
	const spansOf = (message: ChatMessage) => [
		span(
			truncateName(
				safeLine(spacedLabel(labelFrom(message, conversationOf(message, state)!, client))),
				maxNameWidth,
			),
			'accent',
		),
		span(safeNick(message.nick), nickTone(message.nick, state.nickTones)),
		span(timeOf(message.at, now - setBackMs), 'dim'),
	];
	const all = results.map(spansOf);
	const widths = [0, 1, 2].map(column =>
		all.reduce((most, row) => Math.max(most, widthOf(row[column]!.text)), 0),
	);
	return (message: ChatMessage): Row =>
		spansOf(message).flatMap((each, column) => fitWidth([each], widths[column]! + 2));
}

/** Formats a time as `18:00` today, as `24 Dec 18:00` this year, and otherwise as `24 Dec 2025`. */
function timeOf(at: number, now: number): string {
	const [date, today] = [formatDate(at), formatDate(now)];
	if (date === today) return formatTime(at, false);
	const [, day, month, year] = date.split(' ');
	return `${day} ${month} ${today.endsWith(year!) ? formatTime(at, false) : year}`;
}

/** Returns one row of a text that includes its first match, with all matches highlighted. */
function excerpt(untrusted: string, words: readonly string[], width: number): Row {
	const text = nearFirstMatch(safeLine(untrusted.trim().replace(/\s+/g, ' ')), words, width);
	const line = withMatches({text, isCode: false, ranges: []}, words.join(' '));
	const [match] = line.ranges.toSorted((one, other) => one.start - other.start);
	const row = sliceLine(line, 0, text.length, 'plain');
	const total = rowWidth(row);
	const isHidden = match !== undefined && widthOf(text.slice(0, match.end)) >= width && total > width;
	const start = isHidden ? widthOf(text.slice(0, match.start)) - Math.floor(width / 3) : 0;
	const from = Math.max(0, Math.min(start, total - width + 1));
	const more = span(glyphs.more, 'dim');
	const rest = from > 0 ? [more, ...sliceRow(row, from, total).row] : row;
	return rowWidth(rest) > width ? [...sliceRow(rest, 0, width - 1).row, more] : rest;
}

/**
 * Cuts a text to a few rows around its first match. Laying out all of a long result would stall every frame.
 */
function nearFirstMatch(text: string, words: readonly string[], width: number): string {
	const characters = Array.from(text);
	const step = width + Math.max(0, ...words.map(word => word.length));
	const partOf = (from: number, to: number) => characters.slice(from, to).join('');
	const starts = Array.from({length: Math.ceil(characters.length / step)}, (_, index) => index * step);
	const hasMatch = (part: string) => words.some(word => part.includes(word));
	const start = starts.find(each => hasMatch(searchable(partOf(each, each + 2 * step)))) ?? 0;
	const end = start + 3 * step;
	return (start > 0 ? glyphs.more : '') + partOf(start, end) + (end < characters.length ? glyphs.more : '');
}

/** Says how much of the chat the results cover. */
function coverageOf(search: SearchState, count: number, {client, info}: ScreenInput): Row {
	if (isComplete(search))
		return [span(count === 0 ? 'no message matches' : countOf(count, 'message'), 'dim')];
	if (search.hasFailed)
		return [span(info.browser?.searchLimit ?? 'older messages could not be searched', 'warn')];
	if (client.connection.state === 'offline' || client.connection.state === 'connecting')
		return [span('older messages are searched once you are connected', 'warn')];
	if (!search.isReading) return [];
	const end = client.lastPosition + 1;
	const share = Math.max(0, 1 - ((search.before ?? end) - search.after) / end);
	return [span(`searching: ${Math.floor(100 * share)}%`, 'accent')];
}

/** Builds the bottom row while the input history is searched, or while a message is being looked for. */
export function searchRow(state: UiState, input: ScreenInput): Row {
	const {mode} = state;
	if (mode.type !== 'history') return [span(` ${searchProgress(state, input)}`, 'accent')];
	const match = historyMatches(state, mode.query)[mode.index];
	return [
		span(' earlier input: ', 'accent'),
		span(mode.query, 'bold'),
		span(' ', 'inverse'),
		span('  '),
		match === undefined ? span('nothing', 'dim') : span(safeLine(match)),
		span('  Enter accepts  ↑ older', 'dim'),
	];
}

/** Describes the progress of the running history search; empty if there is none. */
function searchProgress({search}: UiState, {info}: ScreenInput): string {
	if (search === null) return '';
	const {goal, reached} = search;
	if (goal.type === 'position')
		return `loading ${info.isMember ? 'the message' : `#${goal.position}`}; Esc stops`;
	if (goal.type === 'slot') return `looking for slot ${goal.slot}; Esc stops`;
	if (goal.type === 'first') return 'looking for the first message; Esc stops';
	return reached === null || info.isMember
		? 'looking for a mention; Esc stops'
		: `searched back to #${reached}: no mention yet; Esc stops`;
}
