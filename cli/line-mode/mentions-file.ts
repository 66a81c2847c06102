import {join} from 'node:path';
import * as v from 'valibot';
import {isCount} from '../../source/common/checks.ts';
import {StateFile} from '../saved/state-file.ts';
import type {KnownMentions} from './latest-mentions.ts';

const count = v.custom<number>(isCount);
const names = v.array(v.string());
const whole = v.object({
	cluster: v.string(),
	nicks: names,
	rooms: names,
	ignored: names,
	positions: v.array(v.pipe(count, v.minValue(1))),
	after: count,
	through: count,
	privateAfter: count,
});

/** `privateAfter` is a position up to which no private message is unread, unless its author was ignored. */
export type Searched = KnownMentions & {readonly privateAfter: number};

/**
 * Persists where line mode has found the user's mentions. It holds no texts, and its loss costs only time.
 */
export class MentionsFile {
	readonly #file: StateFile<v.InferOutput<typeof whole>>;

	constructor(directory: string) {
		this.#file = new StateFile(join(directory, 'mentions.json'), {whole, salvaged: whole});
	}

	/** Returns nothing for another cluster, because a restore gives the positions to other messages. */
	read(cluster: string | undefined): Searched | undefined {
		const content = this.#file.read();
		return content?.cluster === cluster ? content : undefined;
	}

	write(cluster: string | undefined, known: Searched): void {
		if (cluster !== undefined) this.#file.write({cluster, ...known});
	}
}
