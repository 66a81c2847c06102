import {type LogPoint, logStart} from '../../../replication/index.ts';
import {type LogSlot, LogWalk} from '../../model/state/log-walk.ts';
import {withoutTexts} from '../../model/state/redaction.ts';
import {walkPath} from '../../storage/log/log-file.ts';

/** The first `bytes` bytes of a chat.jsonl. */
type LogExtent = {readonly path: string; readonly bytes: number};

/**
 * Compares two logs slot by slot, and resolves with the position of the first message in the first slot that
 * differs. Either log may end early, even within a slot, because a replica that starts rewrites the end of
 * its log. `from` is a point up to which the logs are known to agree.
 */
export async function firstDifference(
	first: LogExtent,
	second: LogExtent,
	from: LogPoint = logStart,
): Promise<number | undefined> {
	const one = new SlotReader(first, from);
	const other = new SlotReader(second, from);
	try {
		for (let start = from; ; ) {
			const slot = await one.next();
			const twin = await other.next();
			if (!slot || !twin) return undefined;
			if (slot.end.hash !== twin.end.hash) {
				const length = Math.min(slot.lines.length, twin.lines.length);
				const texts = [one, other].flatMap(({walk}) => walk.redacted.get(slot.end.slot)?.texts ?? []);
				const common = ({lines}: LogSlot) => withoutTexts(lines.subarray(0, length), start.bytes, {texts});
				const shorter = slot.lines.length === length ? one : other;
				const isCutShort = common(slot).equals(common(twin)) && !(await shorter.next());
				return isCutShort ? undefined : start.position + 1;
			}

			start = slot.end;
		}
	} finally {
		await Promise.all([one.close(), other.close()]);
	}
}

/** Reads a log one slot at a time. The lines of a slot are valid until the next one is read. */
class SlotReader {
	readonly walk: LogWalk;
	readonly #batches: ReturnType<typeof walkPath>;
	/** The rest of the current batch, in reverse order. */
	#unread: LogSlot[] = [];

	constructor({path, bytes}: LogExtent, from: LogPoint) {
		this.walk = new LogWalk(from);
		this.#batches = walkPath(this.walk, path, bytes);
	}

	async next(): Promise<LogSlot | undefined> {
		while (this.#unread.length === 0) {
			const {value: slots} = await this.#batches.next();
			if (!slots) return undefined;
			this.#unread = slots.toReversed();
		}

		return this.#unread.pop();
	}

	async close(): Promise<void> {
		await this.#batches.return();
	}
}
