import type {Slot} from '../../../consensus/index.ts';
import type {LogPoint} from '../../../replication/index.ts';
import type {ChatMessage} from '../../model/state/types.ts';

/** The messages of the slots between two points of the chat log. */
export type DecodedSection = {
	readonly start: LogPoint;
	readonly end: LogPoint;
	readonly messages: readonly ChatMessage[];
};

/** Reads, verifies and decodes the messages between two points of the chat log. */
type Decode = (from: LogPoint, to: LogPoint) => Promise<readonly ChatMessage[]>;

/** The total length of the lines whose messages are kept: about 15,000 short ones. */
const defaultMaxBytes = 4_194_304;

/**
 * Keeps the messages of the most recently read sections of the chat log, so that readers who follow each
 * other share one read of each line. It is filled only from the file, so it holds nothing that the file would
 * not give.
 */
export class DecodedSections {
	readonly #decode: Decode;
	readonly #maxBytes: number;
	/**
	 * The sections by their first byte, least recently used first. The log's last section may be incomplete.
	 */
	readonly #sections = new Map<number, DecodedSection>();
	#bytes = 0;
	/** Counts the calls of `forget`, so that a read that began before one is not kept. */
	#generation = 0;

	constructor(decode: Decode, maxBytes = defaultMaxBytes) {
		this.#decode = decode;
		this.#maxBytes = maxBytes;
	}

	/**
	 * Resolves with the section from `start` to at least `end`. Only the lines that are not in memory are read.
	 */
	async get(start: LogPoint, end: LogPoint): Promise<DecodedSection> {
		let section = this.#sections.get(start.bytes) ?? {start, end: start, messages: []};
		const generation = this.#generation;
		if (section.end.bytes < end.bytes)
			section = {start, end, messages: section.messages.concat(await this.#decode(section.end, end))};
		if (generation === this.#generation) this.#keep(section);
		return section;
	}

	/** Drops the section that contains a slot, because one of its texts is being erased. */
	forget(slot: Slot): void {
		this.#generation++;
		for (const section of this.#sections.values())
			if (section.start.slot < slot && slot <= section.end.slot) this.#drop(section);
	}

	#keep(section: DecodedSection): void {
		const known = this.#sections.get(section.start.bytes);
		if (known) this.#drop(known);
		this.#sections.set(section.start.bytes, section);
		this.#bytes += section.end.bytes - section.start.bytes;
		while (this.#bytes > this.#maxBytes) this.#drop(this.#sections.values().next().value!);
	}

	#drop({start, end}: DecodedSection): void {
		this.#sections.delete(start.bytes);
		this.#bytes -= end.bytes - start.bytes;
	}
}
