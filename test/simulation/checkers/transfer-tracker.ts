import {epochOf} from '../../../source/consensus/index.ts';
import type {Row} from '../faults/faulty-links.ts';

/** A chat log or a snapshot on its way from one machine to another. */
export type Transfer = {
	readonly kind: 'log' | 'snapshot';
	readonly source: number;
	readonly receiver: number;
	/** The slot that the source had delivered when the transfer began. */
	readonly slot: number;
	/** Whether the source was then in a later epoch than the receiver. */
	readonly crossesEpoch: boolean;
	hasLastPart: boolean;
};

/** Watches the wire for state transfers, in the chat and in the node. */
export class TransferTracker {
	/** The transfer to each machine that has received a part, and has not caught up yet. */
	readonly underWay = new Map<number, Transfer>();
	/** The epoch and slot in each machine's latest heartbeat. */
	readonly #progress = new Map<number, {readonly epoch: number; readonly slot: number}>();

	onRows(from: number, to: number, rows: readonly Row[]): void {
		for (const [type, ...fields] of rows) {
			if (type === 'heartbeat') {
				const [view, slot] = fields as [number, number];
				this.#progress.set(from, {epoch: epochOf(view), slot});
				if (slot >= (this.underWay.get(from)?.slot ?? 0)) this.underWay.delete(from);
			} else if (type === 'logBytes') {
				const [fromByte, data, , bytes] = fields as [number, string, unknown, number];
				this.#onPart('log', from, to, fromByte + data.length >= bytes);
			} else if (type === 'snapshotPart') {
				const [, fromByte, bytes, , data] = fields as [unknown, number, number, unknown, string];
				this.#onPart('snapshot', from, to, fromByte + data.length >= bytes);
			}
		}
	}

	#onPart(kind: Transfer['kind'], source: number, receiver: number, hasLastPart: boolean): void {
		const known = this.underWay.get(receiver);
		const [ahead, behind] = [this.#progress.get(source), this.#progress.get(receiver)];
		if (known?.source === source) known.hasLastPart ||= hasLastPart;
		else if (ahead && behind) {
			const crossesEpoch = ahead.epoch > behind.epoch;
			this.underWay.set(receiver, {kind, source, receiver, slot: ahead.slot, crossesEpoch, hasLastPart});
		}
	}
}
