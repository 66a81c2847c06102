import {safeLine} from '../../common/text/safe-text.ts';
import {type ReplicaId, viewName} from '../../consensus/index.ts';
import {
	availableVoters,
	connectionText,
	currentLeader,
	formatDuration,
	formatTime,
	hasQuorum,
	isAccessDenied,
	outageOf,
	replicaOf,
	requestedSkipText,
	type ScreenInput,
	stateOf,
	waitingText,
} from '../cluster-view.ts';
import {showsChat} from '../screen-size.ts';
import type {LoadState, UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {type Row, rowWidth, sliceRow, span, truncate} from '../text/text-rows.ts';
import {nickTone, type Tone} from '../text/theme.ts';

/** True until enough replicas have answered to know the state of the cluster. */
const isStarting = ({client, monitor, info}: ScreenInput): boolean =>
	client.connection.state !== 'online' &&
	(info.startupStatus !== null || (hasQuorum(monitor) === null && !isAccessDenied(monitor)));

/** Whether replica `id` can serve requests according to the monitor, which notices before the client does. */
function isResponsive(monitor: ScreenInput['monitor'], id: ReplicaId | null): boolean {
	const replica = replicaOf(monitor, id ?? -1);
	const isSilent = replica !== undefined && ['down', 'silent'].includes(stateOf(replica));
	return !isSilent && hasQuorum(monitor) !== false;
}

function connectionSpans(input: ScreenInput): Row {
	const {client, monitor, info, now} = input;
	const {connection} = client;
	const age = now - connection.sinceMs;
	const ageText = age >= 1000 ? ` ${formatDuration(age)}` : '';
	if (isStarting(input))
		return [span(`${glyphs.electing} ${info.isMember ? 'connecting' : waitingText(info)}`)];
	switch (connection.state) {
		case 'online':
			return isResponsive(monitor, connection.replica)
				? [span(glyphs.up, 'good'), span(' online', 'dim')]
				: [span('! waiting', 'warn')];
		case 'connecting':
			return [span(`${glyphs.electing} connecting${ageText}`, 'warn')];
		case 'electing':
			return [span(`${info.isMember ? '! waiting' : `${glyphs.electing} electing`}${ageText}`, 'warn')];
		case 'waiting':
			return [span(`! waiting${ageText}`, 'warn')];
		// A majority in another partition may have decided more messages, so show how stale the display is.
		case 'no quorum':
			return [
				span(ageText === '' || info.isMember ? `! waiting${ageText}` : `! as of${ageText} ago`, 'warn'),
			];
		case 'offline': {
			if (connection.isDenied) return [span(`${glyphs.down} no access`, 'bad')];
			const waitSeconds = connection.retryAt === null ? 0 : Math.ceil((connection.retryAt - now) / 1000);
			return [span(`${glyphs.down} offline${waitSeconds > 0 ? `, retry in ${waitSeconds}s` : ''}`, 'bad')];
		}
	}
}

function loadSpans(load: LoadState | null): Row {
	if (load === null || load.endedAt !== null) return [];
	return [span(`  load ${Math.floor((load.metrics.acknowledged / load.messages) * 100)}%`, 'accent')];
}

/** The header row: the chat's name and the tabs on the left, cluster status and nick on the right. */
export type HeaderContent = {readonly left: Row; readonly right: Row};

const tabs = [
	['chat', 'Chat'],
	['monitor', 'Monitor'],
	['log', 'Log'],
	['events', 'Events'],
	['batch', 'Load'],
] as const;

/** The order in which parts of the header are dropped until it fits. */
const dropOrder = ['time', 'product', 'otherTabs', 'load', 'via', 'up', 'view', 'leader', 'nick'];

/** The columns that the chat's name keeps, with its margins, even if warnings fill the header. */
const minNameWidth = 8;

const nameSpans = ({info: {chatName}}: ScreenInput, width: number): Row =>
	chatName === undefined ? [] : [span(` ${truncate(safeLine(chatName), width - 2)} `, 'bold')];

export function header(state: UiState, input: ScreenInput): HeaderContent {
	const {info, columns, now} = input;
	// In the chat view, a member only needs to know whether the chat is available.
	const isQuiet = info.isMember && showsChat(state.view);
	const parts = new Map<string, Row>([
		['connection', connectionSpans(input)],
		...(isQuiet ? [] : clusterParts(input)),
		['load', state.view === 'batch' ? [] : loadSpans(state.load)],
		['readOnly', info.isReadOnly ? [span('  READ-ONLY', 'warn')] : []],
		[
			'paused',
			state.paused === null ? [] : [span(`  PAUSED ${formatDuration(now - state.paused.at)}`, 'warn')],
		],
		[
			'nick',
			[
				span(`  ${state.nick}`, nickTone(state.nick, state.nickTones)),
				span(state.away === null ? '' : ' (away)', 'dim'),
			],
		],
		['time', [span(`  ${formatTime(now - input.setBackMs, false)}`, 'dim')]],
	]);
	const without = (dropped: readonly string[]): HeaderContent => ({
		left: [
			...(dropped.includes('product') || info.chatName !== undefined ? [] : [span(' paxos-chat ', 'bold')]),
			...(isQuiet ? [] : tabSpans(state, input, !dropped.includes('otherTabs'))),
		],
		right: [...[...parts].flatMap(([name, row]) => (dropped.includes(name) ? [] : row)), span(' ')],
	});
	const candidates = dropOrder.map((_, count) => without(dropOrder.slice(0, count)));
	const spareWidth = ({left, right}: HeaderContent) => columns - rowWidth([...left, ...right]) - 1;
	// The chat's name is never dropped. It may claim a third of the row, and gets whatever else is left.
	const claimed = rowWidth(nameSpans(input, Math.floor(columns / 3)));
	const rest = candidates.find(each => spareWidth(each) >= claimed) ?? without(dropOrder);
	const left = [...nameSpans(input, Math.max(minNameWidth, spareWidth(rest))), ...rest.left];
	return {left, right: sliceRow(rest.right, 0, columns - rowWidth(left)).row};
}

function tabSpans(state: UiState, {info}: ScreenInput, hasOthers: boolean): Row {
	const current = showsChat(state.view) ? 'chat' : state.view;
	return tabs.flatMap(([view, label]) => {
		if (view === current) return [span(` ${label} `, 'selected')];
		const isEmpty = (view === 'batch' && state.load === null) || (view === 'chat' && !info.hasChat);
		return hasOthers && !isEmpty ? [span(` ${label} `, 'dim')] : [];
	});
}

function clusterParts(input: ScreenInput): ReadonlyArray<readonly [name: string, Row]> {
	const {client, monitor, info} = input;
	const {id, view} = currentLeader(monitor);
	const quorum = outageOf(input)?.code === 'cutOff' ? false : hasQuorum(monitor);
	if (client.connection.isDenied) return [];
	const up = availableVoters(monitor).length;
	const leader = id === null ? span('  leader ?', 'warn') : span(`  leader r${id}`);
	const {state, replica} = client.connection;
	const isServed = state === 'online' && isResponsive(monitor, replica);
	return [
		['via', isServed ? [span(` via r${replica}`, 'dim')] : []],
		['view', view === null ? [] : [span(`  view ${viewName(view)}`)]],
		['leader', view === null || quorum === false ? [] : [leader]],
		[
			'up',
			quorum === null
				? []
				: [span(`  up ${up}/${info.replicaCount}`, up < info.replicaCount ? 'warn' : 'plain')],
		],
		['quorum', quorum === false ? [span('  NO QUORUM', 'bad')] : []],
	];
}

/**
 * Describes a connection problem in at most `width` columns; empty if the connection is healthy. Beside the
 * events pane, which has the reasons, it gives the advice that the hidden notice of the incident would.
 */
export function connectionProblemSpans(input: ScreenInput, width: number, hasEvents: boolean): Row {
	const {client, monitor, now} = input;
	const {state, sinceMs, hasOtherCertificate, isDenied} = client.connection;
	if (isStarting(input)) return [];
	// Failing over to another replica takes a moment and is not worth reporting.
	if (state === 'online' || (state === 'connecting' && now - sinceMs < 500)) return [];
	const tone: Tone = state === 'no quorum' || state === 'offline' ? 'bad' : 'warn';
	const age = now - sinceMs;
	const skipText = state === 'waiting' && !input.info.isMember ? requestedSkipText(monitor) : '';
	const ageSpans = skipText === '' && age >= 1000 ? [span(` ${formatDuration(age)}`, 'dim')] : [];
	const givesAdvice = hasEvents && state === 'offline' && !isDenied && !hasOtherCertificate;
	const problem = givesAdvice ? `offline; ${input.info.startAdvice}` : connectionText(input);
	const text = truncate(safeLine(problem) + skipText, width - rowWidth(ageSpans));
	return [span(text, tone), ...ageSpans];
}
