import type {ChatMessage} from '../chat/model/state/types.ts';

/**
 * Messages formatted once into a buffer that many IRC connections share. IRC clients display their own
 * messages locally, so each gets slices of the buffer that omit them.
 */
export class SharedLines {
	readonly all: Buffer;
	/** The byte ranges of the messages in `all`, keyed by the sender's session id. */
	readonly #ranges = new Map<string, Array<readonly [begin: number, end: number]>>();

	constructor(messages: readonly ChatMessage[], toLines: (message: ChatMessage) => string) {
		const texts = messages.map(toLines);
		this.all = Buffer.from(texts.join(''));
		let begin = 0;
		for (const [index, {client, target}] of messages.entries()) {
			const end = begin + Buffer.byteLength(texts[index]!);
			// Clients display their own topic change only when the server echoes it.
			if (!target?.isTopic) {
				const ranges = this.#ranges.get(client) ?? [];
				ranges.push([begin, end]);
				this.#ranges.set(client, ranges);
			}

			begin = end;
		}
	}

	without(clients: readonly string[]): readonly Buffer[] {
		const ranges = clients.flatMap(client => this.#ranges.get(client) ?? []);
		if (ranges.length === 0) return [this.all];
		ranges.sort(([one], [other]) => one - other);
		const begins = [0, ...ranges.map(([, end]) => end)];
		const ends = [...ranges.map(([begin]) => begin), this.all.length];
		return begins.map((begin, index) => this.all.subarray(begin, ends[index]));
	}
}
