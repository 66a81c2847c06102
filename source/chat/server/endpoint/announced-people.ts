import {attempt} from '../../../common/system-errors.ts';
import {applyChanges} from '../../model/protocol/changes.ts';
import {clientDecoders} from '../../model/protocol/client-codec.ts';
import type {Presence} from '../../model/protocol/events.ts';
import {strangerPacketBytes} from '../../model/protocol/limits.ts';

/**
 * Decodes the presence list of one connection, which arrives whole or as changes. Its methods never throw.
 */
export class AnnouncedPeople {
	/** The list as it was sent, because decoding may drop entries. As JSON, its size in memory is known. */
	#json = '[]';

	get characters(): number {
		return this.#json.length;
	}

	/** Returns the new list, or undefined if it is malformed. */
	replace(list: unknown, maxCharacters = Number.POSITIVE_INFINITY): readonly Presence[] | undefined {
		// This fails if the list is nested too deeply.
		const json = attempt(() => JSON.stringify(list));
		if (json === undefined || json.length > maxCharacters) return undefined;
		this.#json = json;
		return clientDecoders.presence(list);
	}

	/** Like `replace`. Changes cannot add up to a list that would not have fit into a packet. */
	change(changes: unknown): readonly Presence[] | undefined {
		return this.replace(applyChanges(JSON.parse(this.#json), changes), strangerPacketBytes);
	}
}
