import {isDeepStrictEqual} from 'node:util';
import type {Presence} from '../protocol/events.ts';

/** What others see of a newcomer changes no more often. */
const minChangeMs = 30_000;
/** More people of one network who have said nothing are not shown. */
const maxSilentPerNetwork = 8;

/** Somebody who is no regular, so that anybody can be any number of them. */
export type Newcomer = {
	readonly presence: Presence;
	/** The key of the nick. */
	readonly nameKey: string;
	/** Has said nothing yet. */
	readonly isSilent: boolean;
	readonly network: string;
};

type ShownNewcomer = Newcomer & {readonly changedAt: number; readonly seenAt: number};

/** Decides what others see of newcomers: one name of each, few silent ones of a network, and few changes. */
export class Newcomers {
	readonly #returnMs: number;
	/** By person. */
	readonly #shown = new Map<string, ShownNewcomer>();

	/** `returnMs`: whoever leaves is shown for this time, or longer if there was a change. */
	constructor(returnMs: number) {
		this.#returnMs = returnMs;
	}

	/** Takes all who are present, by person, and returns those who are shown. */
	update(present: ReadonlyMap<string, Newcomer>, now: number): ReadonlyMap<string, Newcomer> {
		const silentCounts = new Map<string, number>();
		const count = ({isSilent, network}: Newcomer) =>
			silentCounts.set(network, (silentCounts.get(network) ?? 0) + Number(isSilent));
		for (const [person, shown] of this.#shown) {
			const mayLeave = now - shown.seenAt >= this.#returnMs && now - shown.changedAt >= minChangeMs;
			if (mayLeave && !present.has(person)) this.#shown.delete(person);
			else count(shown);
		}

		for (const [person, newcomer] of present) {
			const {isSilent, network, presence} = newcomer;
			const shown = this.#shown.get(person);
			if (!shown && isSilent && (silentCounts.get(network) ?? 0) >= maxSilentPerNetwork) continue;
			if (!shown) count(newcomer);
			const isChanged =
				!shown || (now - shown.changedAt >= minChangeMs && !isDeepStrictEqual(shown.presence, presence));
			this.#shown.set(
				person,
				isChanged ? {...newcomer, changedAt: now, seenAt: now} : {...shown, isSilent, seenAt: now},
			);
		}

		return this.#shown;
	}
}
