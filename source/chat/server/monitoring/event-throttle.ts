import type {ReportedEvent} from '../../model/protocol/events.ts';

/** Maximum number of events of one type reported per second. The rest are only counted. */
const maxPerSecond = 50;
/** A run of at least this many events that differ only in their consecutive slots is merged into one. */
const minSeriesLength = 4;

type Window = {readonly startedAtMs: number; passed: number; suppressed: number};

/**
 * Merges and rate-limits replica events to keep logs readable. A new leader can propose no-ops for thousands
 * of slots, and a full queue can reject thousands of requests.
 */
export class EventThrottle {
	readonly #now: () => number;
	readonly #windows = new Map<ReportedEvent['type'], Window>();

	/** `now` returns milliseconds on a monotonic clock. */
	constructor(now: () => number) {
		this.#now = now;
	}

	/** Returns the events to report, after merging and rate limiting. */
	filter(events: readonly ReportedEvent[]): ReportedEvent[] {
		return seriesOf(events).flatMap(series => {
			const reports = series.length < minSeriesLength ? series : [summaryOf(series)];
			return reports.flatMap(event => this.#limit(event));
		});
	}

	#limit(event: ReportedEvent): ReportedEvent[] {
		const now = this.#now();
		const last = this.#windows.get(event.type);
		if (last && now - last.startedAtMs < 1000) {
			if (last.passed >= maxPerSecond) {
				last.suppressed++;
				return [];
			}

			last.passed++;
			return [event];
		}

		this.#windows.set(event.type, {startedAtMs: now, passed: 1, suppressed: 0});
		const suppressed = last?.suppressed ?? 0;
		return [suppressed === 0 ? event : {...event, suppressed}];
	}
}

/** Splits events into runs that are identical except for their consecutive slot numbers. */
function seriesOf(events: readonly ReportedEvent[]): ReportedEvent[][] {
	const all: ReportedEvent[][] = [];
	for (const event of events) {
		const series = all.at(-1);
		const last = series?.at(-1);
		if (series && last && isNext(last, event)) series.push(event);
		else all.push([event]);
	}

	return all;
}

const isNext = (last: ReportedEvent, event: ReportedEvent): boolean =>
	'slot' in last &&
	'slot' in event &&
	event.type === last.type &&
	event.slot === last.slot + 1 &&
	JSON.stringify({...event, slot: 0}) === JSON.stringify({...last, slot: 0});

function summaryOf(series: readonly ReportedEvent[]): ReportedEvent {
	const last = series.at(-1)!;
	return 'slot' in last ? {...series[0]!, lastSlot: last.slot} : series[0]!;
}
