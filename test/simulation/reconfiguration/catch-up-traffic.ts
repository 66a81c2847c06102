import {InvariantViolation} from '../checkers/invariant-checker.ts';
import type {Row} from '../faults/faulty-links.ts';

/**
 * Allowance per peer: every peer may send the first page of a transfer, and a page holds at least one
 * command.
 */
const firstPageBytes = 12_000;
/** Allowance per value for message overhead, because a page may hold just one small value. */
const headerBytes = 40;

type Receiver = {
	/** The first slot that the machine has requested. */
	fromSlot: number;
	/** The size of the largest snapshot or missing log range that the machine has started to receive. */
	snapshotBytes: number;
	receivedBytes: number;
};

/** Watches the wire, and checks that catching up sends at most twice the data that is needed. */
export class CatchUpTraffic {
	/** The encoded size of the value of each slot. */
	readonly #valueBytes = new Map<number, number>();
	/** The machines that have asked for the log since `startCounting`. */
	#receivers: Map<number, Receiver> | undefined;

	startCounting(): void {
		this.#receivers = new Map();
	}

	onRows(from: number, to: number, rows: readonly Row[]): void {
		for (const row of rows) {
			const [type, first, second, third, fourth] = row;
			if (type === 'accept') this.#valueBytes.set(second as number, Buffer.byteLength(JSON.stringify(third)));
			if (type === 'logEntries')
				for (const [index, value] of (second as string[]).entries())
					this.#valueBytes.set((first as number) + index, Buffer.byteLength(JSON.stringify(value)));
			if (type === 'logRequest' && !this.#receivers?.has(from))
				this.#receivers?.set(from, {fromSlot: first as number, snapshotBytes: 0, receivedBytes: 0});
			const receiver = this.#receivers?.get(to);
			if (!receiver || !['logEntries', 'snapshotPart', 'logBytes'].includes(type)) continue;
			// A snapshot part has one character for each byte of the snapshot, whatever that takes on the wire.
			receiver.receivedBytes += Buffer.byteLength(
				JSON.stringify(row),
				type === 'snapshotPart' ? 'latin1' : 'utf8',
			);
			if (type === 'logEntries') continue;
			const bytes = type === 'snapshotPart' ? (third as number) : (fourth as number) - (first as number);
			receiver.snapshotBytes = Math.max(receiver.snapshotBytes, bytes);
		}
	}

	/**
	 * Returns the highest number of bytes that any machine has received. Throws if a machine exceeded its
	 * budget.
	 */
	check(peers: number): number {
		for (const [machine, {fromSlot, snapshotBytes, receivedBytes}] of this.#receivers ?? []) {
			let neededBytes = snapshotBytes;
			for (const [slot, bytes] of this.#valueBytes) if (slot >= fromSlot) neededBytes += bytes + headerBytes;
			if (receivedBytes > 2 * neededBytes + peers * firstPageBytes)
				throw new InvariantViolation(
					'catch-up transfers at most twice the missing data',
					`n${machine} needed ${neededBytes} bytes, and received ${receivedBytes}`,
				);
		}

		return Math.max(0, ...Array.from(this.#receivers?.values() ?? [], ({receivedBytes}) => receivedBytes));
	}
}
