import type {MonitoredEvent} from '../chat/admin/monitor/monitor-store.ts';
import {describeEvent, eventKind} from '../chat/model/protocol/event-text.ts';
import type {ReplicaEvent} from '../chat/model/protocol/events.ts';
import {searchable} from '../chat/model/text/searchable.ts';
import type {ReplicaId, Slot} from '../consensus/index.ts';
import {viewName} from '../consensus/index.ts';
import {replicaNames, type ScreenInput} from './cluster-view.ts';
import type {LocalEvent, UiState} from './state.ts';

/** An entry in the events pane. Identical reports from several replicas are merged into one entry. */
export type FeedEvent = {
	/** Time of the first report, in Unix milliseconds: as shown, and on the clock of `ScreenInput.now`. */
	readonly at: number;
	readonly steadyAt: number;
	/** The replicas that reported the event or were affected by it; empty for what the user did. */
	readonly replicas: readonly ReplicaId[];
	readonly kind: string;
	readonly text: string;
	readonly slot: Slot | null;
	/** Whether the event is also listed in the load view. */
	readonly isImportant: boolean;
};

/** Identical reports are merged if they are within both limits: time and number of intervening events. */
const mergeWindowMs = 2000;
const mergeWindowEvents = 30;

/** Returns the replica events and local events that match the filter, oldest first. */
export function eventsOf({localEvents, events}: UiState, {monitor, info}: ScreenInput): readonly FeedEvent[] {
	const all = combineEvents(monitor.events, localEvents);
	const filter = searchable(events.filter);
	if (filter === '') return all;
	const wordsOf = ({replicas, kind, text}: FeedEvent) =>
		searchable(`${sourceLabel(replicas, info.replicaCount)} ${replicaNames(replicas)} ${kind} ${text}`);
	return all.filter(event => wordsOf(event).includes(filter));
}

export const allReplicaEvents = ({monitor}: ScreenInput): readonly FeedEvent[] =>
	combineEvents(monitor.events, []);

/** Labels the source of an event as `r0 r2`, `4 of 5`, `all` or `you`, naming at most `maxNamed` replicas. */
export function sourceLabel(ids: readonly ReplicaId[], replicaCount: number, maxNamed = 2): string {
	if (ids.length === 0) return 'you';
	if (ids.length >= replicaCount && replicaCount > 1) return 'all';
	return ids.length <= maxNamed ? replicaNames(ids) : `${ids.length} of ${replicaCount}`;
}

/** Frames are drawn much more often than events arrive, so merged lists are cached by their source arrays. */
const mergedCache = new WeakMap<readonly ReplicaEvent[], readonly FeedEvent[]>();
const combinedCache = new WeakMap<
	readonly FeedEvent[],
	{localEvents: readonly LocalEvent[]; all: readonly FeedEvent[]}
>();

function combineEvents(
	replicaEvents: readonly ReplicaEvent[],
	localEvents: readonly LocalEvent[],
): readonly FeedEvent[] {
	const merged = mergedCache.get(replicaEvents) ?? mergeEvents(replicaEvents);
	mergedCache.set(replicaEvents, merged);
	if (localEvents.length === 0) return merged;
	const cached = combinedCache.get(merged);
	if (cached?.localEvents === localEvents) return cached.all;
	// Drop local observations that the replica has also reported itself, such as `killed by ann`.
	const isReported = ({at, replica, text}: LocalEvent) =>
		replica !== null &&
		merged.some(
			event =>
				event.text === text && event.replicas.includes(replica) && Math.abs(event.at - at) <= mergeWindowMs,
		);
	const own = localEvents.filter(event => !isReported(event)).map(fromLocalEvent);
	const all = sortByTime([...merged, ...own]);
	combinedCache.set(merged, {localEvents, all});
	return all;
}

const sortByTime = (events: readonly FeedEvent[]): readonly FeedEvent[] =>
	events.toSorted((one, other) => one.steadyAt - other.steadyAt);

const fromLocalEvent = ({replica, ...event}: LocalEvent): FeedEvent => ({
	steadyAt: event.at,
	...event,
	replicas: replica === null ? [] : [replica],
	slot: null,
	isImportant: true,
});

/**
 * Returns the sentence that describes an event, prefixed with its slot or view if the sentence does not name
 * that.
 */
function textOf(event: ReplicaEvent, replicaCount: number): string {
	const slotName = 'slot' in event ? `slot ${event.slot}` : undefined;
	const sentence = describeEvent(event, slotName, replicaCount);
	if (event.type === 'holeFilled' || event.type === 'reproposed') return `${slotName}: ${sentence}`;
	const isAboutView = ['election', 'leader'].includes(eventKind(event));
	return isAboutView ? `view ${viewName(event.view)}: ${sentence}` : sentence;
}

/** Whether the load view lists an event. Recovery from an empty disk is a normal first start. */
const isImportant = (event: ReplicaEvent): boolean =>
	event.type === 'recovered' ? event.ownSlot > 0 : importantTypes.has(event.type);
const importantTypes: ReadonlySet<ReplicaEvent['type']> = new Set([
	'leaderSuspected',
	'leading',
	'holeFound',
	'noOpProposed',
	'votersProposed',
	'faultInjected',
	'lossInjected',
	'skipRequested',
	'skipMissed',
]);

/** Merges identical reports, for example from five replicas that enter the same view. */
function mergeEvents(events: readonly MonitoredEvent[]): readonly FeedEvent[] {
	const all: Array<FeedEvent & {replicas: ReplicaId[]; text: string}> = [];
	const indexByKey = new Map<string, number>();
	/** The entry of each replica's latest start. Its later events are never merged into entries before that. */
	const startIndexes = new Map<ReplicaId, number>();
	for (const event of events) {
		const {at, steadyAt = at, replica, view} = event;
		const slot = 'slot' in event ? event.slot : null;
		const kind = eventKind(event);
		const text = textOf(event, 1);
		// A candidate reports every promise it receives; list only the latest count.
		const isCount = event.type === 'promiseReceived';
		const key = isCount ? `count ${view} ${replica}` : `${kind} ${view} ${slot} ${text}`;
		const index = indexByKey.get(key) ?? -1;
		const same = all[index];
		const isMerged =
			same !== undefined &&
			index >= Math.max(all.length - mergeWindowEvents, startIndexes.get(replica) ?? 0) &&
			Math.abs(at - same.at) <= mergeWindowMs &&
			(isCount || !same.replicas.includes(replica));
		if (event.type === 'started') startIndexes.set(replica, isMerged ? index : all.length);
		if (isMerged) {
			if (isCount) Object.assign(same, {at, steadyAt, text});
			else {
				same.replicas.push(replica);
				same.text = textOf(event, same.replicas.length);
			}

			continue;
		}

		indexByKey.set(key, all.length);
		all.push({at, steadyAt, replicas: [replica], kind, text, slot, isImportant: isImportant(event)});
	}

	for (const {replicas} of all) replicas.sort((one, other) => one - other);
	return sortByTime(all);
}
