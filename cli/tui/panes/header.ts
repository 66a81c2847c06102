import {safeLine} from '../../../source/common/safe-text.ts';
import {viewName} from '../../../source/consensus/index.ts';
import {
	availableVoters,
	currentLeader,
	formatDuration,
	formatTime,
	hasQuorum,
	lastAppliedSlot,
	replicaOf,
	requestedSkipText,
	type ScreenInput,
	stateOf,
	waitingText,
} from '../cluster-view.ts';
import {glyphs} from '../glyphs.ts';
import {showsChat} from '../screen-size.ts';
import type {LoadState, UiState} from '../state.ts';
import {justify, type Row, rowWidth, span, truncate} from '../text-rows.ts';
import type {Tone} from '../theme.ts';

/** True until enough replicas have answered to know the state of the cluster. */
const isStarting = ({client, monitor, info}: ScreenInput): boolean =>
	client.connection.state !== 'online' && (info.startupStatus !== null || hasQuorum(monitor) === null);

function connectionSpans(input: ScreenInput, isShort: boolean): Row {
	const {client, monitor, info, now, columns} = input;
	const {connection} = client;
	const age = now - connection.sinceMs;
	const ageText = age >= 1000 ? ` ${formatDuration(age)}` : '';
	const {roundTripMs} = connection;
	const ms = roundTripMs === null || columns < 60 ? '' : ` ${Math.max(1, Math.round(roundTripMs))}ms`;
	const via =
		connection.replica === null ? '' : isShort ? ` r${connection.replica}` : ` via r${connection.replica}`;
	if (isStarting(input)) return [span(`${glyphs.electing} ${waitingText(info)}`)];
	switch (connection.state) {
		case 'online': {
			const replica = replicaOf(monitor, connection.replica ?? -1);
			const isSilent = replica !== undefined && ['down', 'silent'].includes(stateOf(replica));
			// The monitor notices this before the client does.
			if (isSilent || hasQuorum(monitor) === false) return [span('! waiting', 'warn')];
			return [span(`${glyphs.up}${isShort ? '' : ' online'}${via}${ms}`, 'good')];
		}
		case 'connecting':
			return [span(`${glyphs.electing} connecting${ageText}`, 'warn')];
		case 'electing':
			return [span(`${glyphs.electing} electing${ageText}`, 'warn')];
		case 'waiting':
			return [span(`! waiting${ageText}`, 'warn')];
		// Others may have decided more. The monitor says whether there is a quorum.
		case 'no quorum':
			return [span(ageText === '' ? '! waiting' : `! as of${ageText} ago`, 'warn')];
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

/** Parts of the header that are left out if it is too long, the first one first. */
const dropOrder = ['time', 'quorumOk', 'applied', 'product', 'load', 'view', 'up', 'leader', 'nick'];

/** The first row: view, connection, leader, quorum, nick and time. */
export function header(state: UiState, input: ScreenInput, width: number): Row {
	const {client, monitor, info, now} = input;
	const {id, view} = currentLeader(monitor);
	const isWide = width >= 110;
	const isNarrow = width < 80;
	const quorum = hasQuorum(monitor);
	const title = showsChat(state.view)
		? truncate(state.conversation, isNarrow ? 12 : 18)
		: state.view === 'batch'
			? 'load'
			: state.view;
	const applied = lastAppliedSlot(monitor);
	const up = `${availableVoters(monitor).length}/${info.replicaCount}`;
	const leader = id === null ? '?' : `r${id}`;
	const left = new Map<string, Row>([
		['product', isNarrow ? [] : [span(' paxos-chat ', 'bold')]],
		['title', [span(` ${title}${isNarrow ? ' ' : '  '}`, 'bold')]],
		['connection', connectionSpans(input, !isWide)],
		['view', view === null ? [] : [span(isNarrow ? `  v${viewName(view)}` : `  view ${viewName(view)}`)]],
		[
			'leader',
			view === null || quorum === false
				? []
				: [span(isNarrow ? ` L=${leader}` : `  leader ${leader}`, 'accent')],
		],
		['up', quorum === null ? [] : [span(isNarrow ? `  ${up}` : `  up ${up}`)]],
		['quorum', quorum === false && !client.connection.isDenied ? [span('  NO QUORUM', 'bad')] : []],
		['quorumOk', quorum === true && isWide ? [span('  quorum OK', 'good')] : []],
		['applied', isWide ? [span(`  applied ${applied}`)] : []],
		['load', state.view === 'batch' ? [] : loadSpans(state.load)],
		['readOnly', info.isReadOnly ? [span('  READ-ONLY', 'warn')] : []],
		[
			'paused',
			state.paused === null ? [] : [span(`  PAUSED ${formatDuration(now - state.paused.at)}`, 'inverse')],
		],
	]);
	const right = new Map<string, Row>([
		['nick', [span(state.nick, 'bold'), ...(state.away === null ? [] : [span(' (away)', 'dim')])]],
		['time', [span(`  ${formatTime(now, false)}`, 'dim')]],
	]);
	for (const name of dropOrder) {
		if (rowWidth([...left.values(), ...right.values()].flat()) + 2 <= width) break;
		left.delete(name);
		right.delete(name);
	}

	return justify([...left.values()].flat(), [...[...right.values()].flat(), span(' ')], width);
}

/** What the chat is waiting for, in at most `width` columns; empty if the connection is fine. */
export function connectionProblemSpans(input: ScreenInput, width: number): Row {
	const {client, monitor, now} = input;
	const {state, description, sinceMs} = client.connection;
	if (isStarting(input)) return [];
	// Changing to another replica takes a moment and is not a problem.
	if (state === 'online' || (state === 'connecting' && now - sinceMs < 500)) return [];
	const tone: Tone = state === 'no quorum' || state === 'offline' ? 'bad' : 'warn';
	const age = now - sinceMs;
	const skipText = state === 'waiting' ? requestedSkipText(monitor) : '';
	const ageSpans = skipText === '' && age >= 1000 ? [span(` ${formatDuration(age)}`, 'dim')] : [];
	const text = truncate(safeLine(description) + skipText, width - rowWidth(ageSpans));
	return [span(text, tone), ...ageSpans];
}
