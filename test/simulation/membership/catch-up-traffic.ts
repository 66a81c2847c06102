import {InvariantViolation} from '../invariant-checker.ts';

/** The first page of a transfer may come from every peer, and a page holds at least one command. */
const firstPageBytes = 12_000;
/** The part of a message that is not data. A page may hold just one small value. */
const headerBytes = 40;

/** A message on the wire: its type, followed by its fields. */
type Row = readonly [type: string, ...fields: unknown[]];

type Receiver = {
	/** The first slot that it has asked for. */
	fromSlot: number;
	/** The size of the largest snapshot, or of the missing chat log, of which it has received a part. */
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

	onPacket(from: number, to: number, packet: string): void {
		for (const row of JSON.parse(packet) as readonly Row[]) {
			const [type, first, second, third, fourth] = row;
			if (type === 'accept') this.#valueBytes.set(second as number, JSON.stringify(third).length);
			if (type === 'logEntries')
				for (const [index, value] of (second as string[]).entries())
					this.#valueBytes.set((first as number) + index, JSON.stringify(value).length);
			if (type === 'logRequest' && !this.#receivers?.has(from))
				this.#receivers?.set(from, {fromSlot: first as number, snapshotBytes: 0, receivedBytes: 0});
			const receiver = this.#receivers?.get(to);
			if (!receiver || !['logEntries', 'snapshotPart', 'logBytes'].includes(type)) continue;
			receiver.receivedBytes += JSON.stringify(row).length;
			if (type === 'logEntries') continue;
			const bytes = type === 'snapshotPart' ? (third as number) : (fourth as number) - (first as number);
			receiver.snapshotBytes = Math.max(receiver.snapshotBytes, bytes);
		}
	}

	/** Returns the most bytes that a machine has received. Throws if one has received too many. */
	check(peers: number): number {
		for (const [machine, {fromSlot, snapshotBytes, receivedBytes}] of this.#receivers ?? []) {
			let neededBytes = snapshotBytes;
			for (const [slot, bytes] of this.#valueBytes) if (slot >= fromSlot) neededBytes += bytes + headerBytes;
			if (receivedBytes > 2 * neededBytes + peers * firstPageBytes)
				throw new InvariantViolation(
					'catching up sends at most twice what is needed',
					`n${machine} needed ${neededBytes} bytes, and received ${receivedBytes}`,
				);
		}

		return Math.max(0, ...Array.from(this.#receivers?.values() ?? [], ({receivedBytes}) => receivedBytes));
	}
}
