import type {Slot} from '../../../consensus/index.ts';
import {maxNickLength} from '../../model/text/name-characters.ts';

/** The nick under which a session writes. It follows the log, which decides who owns a name. */
export class SessionNick {
	current: string;
	/** The slot as of which `current` is known. Profiles and results may arrive in either order. */
	#slot: Slot = 0;
	/** The nick originally requested, while `current` is a fallback being tried in its place. */
	#takenNick: string | null = null;

	constructor(nick: string) {
		this.current = nick;
	}

	/**
	 * Takes the nick that the person has after `slot`, unless a later one is known. Returns whether it has
	 * changed.
	 */
	adopt(nick: string, slot: Slot): boolean {
		if (slot < this.#slot) return false;
		this.#slot = slot;
		if (nick === this.current) return false;
		this.current = nick;
		this.#takenNick = null;
		return true;
	}

	/** Switches to a similar nick, because the current one belongs to somebody else. */
	trySimilar(): void {
		this.#takenNick ??= this.current;
		this.current = similarNick(this.current);
	}

	/**
	 * Handles the opening of the session in `slot`. `requestedNick` is the nick that the operation has asked
	 * for, if any. Returns whether the nick has changed, and the taken nick for which it is a fallback.
	 */
	onOpened(slot: Slot, requestedNick: string | undefined): {isChanged: boolean; takenNick: string | null} {
		// `current` may have been adopted while the session was opening. Only a name requested later replaces it.
		const requested = slot > this.#slot ? requestedNick : undefined;
		if (requested !== undefined) this.#slot = slot;
		const wanted = requested ?? this.current;
		const [isChanged, takenNick] = [wanted !== this.current, this.#takenNick];
		this.#takenNick = null;
		this.current = wanted;
		return {isChanged, takenNick};
	}
}

/**
 * Returns the next nick to try when one is taken: `alice`, `alice2`, `alice3`… Each try is a line of the log,
 * so a script that makes a new key for every run pays N lines for its Nth.
 */
function similarNick(nick: string): string {
	const [, stem = '', number = ''] = /^(.*?)(\d*)$/u.exec(nick) ?? [];
	const next = `${Number(number || 1) + 1}`;
	return `${Array.from(stem)
		.slice(0, maxNickLength - next.length)
		.join('')}${next}`;
}
