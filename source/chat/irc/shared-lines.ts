import type {ChatMessage} from '../state/types.ts';

/**
 * Messages as lines for very many IRC clients, made once. Clients show their own messages when they send them, so each
 * gets the lines without its own, as parts of one buffer.
 */
export class SharedLines {
	readonly all: Buffer;
	/** By the client of the messages: begin and end in `all`. */
	readonly #places = new Map<string, Array<readonly [begin: number, end: number]>>();

	constructor(messages: readonly ChatMessage[], toLines: (message: ChatMessage) => string) {
		const texts = messages.map(toLines);
		this.all = Buffer.from(texts.join(''));
		let begin = 0;
		for (const [index, {client, target}] of messages.entries()) {
			const end = begin + Buffer.byteLength(texts[index]!);
			// Clients show a new topic when it comes back.
			if (!target?.isTopic) {
				const places = this.#places.get(client) ?? [];
				places.push([begin, end]);
				this.#places.set(client, places);
			}

			begin = end;
		}
	}

	without(clients: readonly string[]): readonly Buffer[] {
		const places = clients.flatMap(client => this.#places.get(client) ?? []);
		if (places.length === 0) return [this.all];
		places.sort(([one], [other]) => one - other);
		const begins = [0, ...places.map(([, end]) => end)];
		const ends = [...places.map(([begin]) => begin), this.all.length];
		return begins.map((begin, index) => this.all.subarray(begin, ends[index]));
	}
}
