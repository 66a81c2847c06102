import type {ChatProposal, Request} from '../../../source/chat/model/state/types.ts';
import type {Promised, ReplicaId, Slot, View} from '../../../source/consensus/index.ts';

/** For each replica whose promise covers a slot, the vote that it reports there; undefined if it has none. */
export type Reports = ReadonlyMap<ReplicaId, ChatProposal | undefined>;

/** Returns true if a page of a promise tells whether its sender has voted in this slot. */
export const coversSlot = ({fromSlot, untilSlot, unknownThrough}: Promised<Request>, slot: Slot): boolean =>
	slot >= fromSlot && slot > unknownThrough && (untilSlot === null || slot < untilSlot);

/** The promises that have reached one process, recorded independently of its proposer. */
export class ReceivedPromises {
	readonly #pages = new Map<View, {readonly from: ReplicaId; readonly page: Promised<Request>}[]>();

	add(from: ReplicaId, page: Promised<Request>): void {
		const pages = this.#pages.get(page.view) ?? [];
		pages.push({from, page});
		this.#pages.set(page.view, pages);
	}

	/** Returns what the promises for `view` report about `slot`. The first report of each replica counts. */
	reportsFor(view: View, slot: Slot): Reports {
		const reports = new Map<ReplicaId, ChatProposal | undefined>();
		for (const {from, page} of this.#pages.get(view) ?? []) {
			if (reports.has(from) || !coversSlot(page, slot)) continue;
			const vote = page.accepted.find(each => each.slot === slot);
			reports.set(from, vote);
		}

		return reports;
	}
}
