import type {ReportedEvent} from '../../protocol/events.ts';

/** Events of one type that are reported within a second. The rest is counted. */
const maxPerSecond = 50;
/** Equal events of at least this many consecutive slots are one report. */
const minSeriesLength = 4;

type Window = {readonly startedAtMs: number; passed: number; suppressed: number};

/**
 * Keeps the number of reports small enough to read and to send: a new leader can propose no-ops for thousands
 * of slots, and a full queue rejects thousands of requests.
 */
export class EventThrottle {
	readonly #now: () => number;
	readonly #windows = new Map<ReportedEvent['type'], Window>();

	/** `now`: milliseconds of a monotonic clock. */
	constructor(now: () => number) {
		this.#now = now;
	}

	/** The reports to make of these events. */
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

/** Groups events that differ only in their slot, which is the next one each time. */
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
