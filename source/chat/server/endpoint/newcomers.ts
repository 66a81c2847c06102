import {isDeepStrictEqual} from 'node:util';
import type {Presence} from '../../model/protocol/events.ts';
import type {Name} from '../../model/state/name-table.ts';
import type {Principal} from './admission.ts';

/** Minimum interval between visible changes to a newcomer's presence. */
const minChangeMs = 30_000;
/** Maximum number of newcomers shown per network who have not sent a message yet. */
const maxSilentPerNetwork = 8;

/** A person who is not a regular. Such identities are free to create, so they are rate-limited. */
export type Newcomer = {
	readonly presence: Presence;
	readonly user: Principal;
	readonly name: Name;
	/** Whether the person has yet to send a message. */
	readonly isSilent: boolean;
	readonly network: string;
};

type ShownNewcomer = Newcomer & {readonly changedAt: number; readonly seenAt: number};

/**
 * Limits presence spam from newcomers: shows one nick per person, caps the number of silent newcomers per
 * network, and throttles changes.
 */
export class Newcomers {
	readonly #gracePeriodMs: number;
	/** The newcomers currently shown, keyed by person id. */
	readonly #shown = new Map<string, ShownNewcomer>();

	/** `gracePeriodMs` is the minimum time for which a newcomer stays visible after disconnecting. */
	constructor(gracePeriodMs: number) {
		this.#gracePeriodMs = gracePeriodMs;
	}

	/** Takes all connected newcomers, keyed by person id, and returns the ones to show. */
	update(present: ReadonlyMap<string, Newcomer>, now: number): ReadonlyMap<string, Newcomer> {
		const silentCounts = new Map<string, number>();
		const count = ({isSilent, network}: Newcomer) =>
			silentCounts.set(network, (silentCounts.get(network) ?? 0) + Number(isSilent));
		for (const [person, shown] of this.#shown) {
			const mayLeave = now - shown.seenAt >= this.#gracePeriodMs && now - shown.changedAt >= minChangeMs;
			if (mayLeave && !present.has(person)) this.#shown.delete(person);
			else count(shown);
		}

		for (const [person, newcomer] of present) {
			const {isSilent, network, presence, user} = newcomer;
			const shown = this.#shown.get(person);
			if (!shown && isSilent && (silentCounts.get(network) ?? 0) >= maxSilentPerNetwork) continue;
			if (!shown) count(newcomer);
			const isChanged =
				!shown || (now - shown.changedAt >= minChangeMs && !isDeepStrictEqual(shown.presence, presence));
			this.#shown.set(
				person,
				isChanged ? {...newcomer, changedAt: now, seenAt: now} : {...shown, isSilent, user, seenAt: now},
			);
		}

		return this.#shown;
	}
}
