import {type Configuration, epochOf, type ReplicaId} from '../../../source/consensus/index.ts';
import type {Row} from '../faults/faulty-links.ts';
import type {ReplicaHost} from './replica-host.ts';

/** Learns from the machines' messages which voters may still decide a slot. */
export class OpenEpochs {
	/** Every set of voters that was proposed for an epoch. */
	readonly #proposed = new Map<string, {readonly epoch: number; readonly ids: readonly ReplicaId[]}>();
	/** The latest epoch in which a leader has proposed, or undefined during the first start. */
	#leadingEpoch: number | undefined;
	/** The machines that have been asked for their voters, as "machine epoch". */
	readonly #asked = new Set<string>();

	onSent(sender: ReplicaHost, rows: readonly Row[]): void {
		for (const [type, view, , value] of rows) {
			if (type === 'heartbeat') this.#askForVoters(sender, epochOf(view as number));
			if (type !== 'accept') continue;
			this.#leadingEpoch = Math.max(this.#leadingEpoch ?? 0, epochOf(view as number));
			const {next}: {next?: Configuration} = JSON.parse(value as string);
			if (next)
				this.#add(
					next.epoch,
					next.voters.map(({id}) => id),
				);
		}
	}

	/**
	 * Returns true if the running replicas form a majority in every epoch that may still decide a slot, and can
	 * raise its number of voters to `minVoters`.
	 */
	canDecide(running: readonly ReplicaId[], minVoters: number): boolean {
		const first = this.#leadingEpoch;
		if (first === undefined) return false;
		const open = [...this.#proposed.values()].filter(({epoch}) => epoch >= first);
		if (!open.some(({epoch}) => epoch === first)) return false;
		return open.every(({ids}) => {
			const present = ids.filter(id => running.includes(id));
			return 2 * present.length > ids.length && new Set([...ids, ...running]).size >= minVoters;
		});
	}

	/**
	 * The first voters are never proposed, and a sole voter can choose the next ones without sending its
	 * proposal.
	 */
	#askForVoters(host: ReplicaHost, epoch: number): void {
		const key = `${host.id} ${epoch}`;
		if (this.#asked.has(key) || !host.status) return;
		this.#asked.add(key);
		this.#add(epoch, host.voterIds);
	}

	#add(epoch: number, ids: readonly ReplicaId[]): void {
		this.#proposed.set(`${epoch} ${ids}`, {epoch, ids});
	}
}
