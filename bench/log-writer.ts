import {appendFileSync} from 'node:fs';
import {defaults} from '../source/chat/model/configuration/cluster.ts';
import {nameKeyOf} from '../source/chat/model/protocol/names.ts';
import {createVersionRequest} from '../source/chat/model/state/log-version.ts';
import {ReplicatedState} from '../source/chat/model/state/replicated-state.ts';
import type {MessageRequest, Request} from '../source/chat/model/state/types.ts';

/** A person with an open session. */
export type Author = {
	readonly client: string;
	readonly nick: string;
	readonly session: number;
	sequence: number;
};

/** Writes a chat.jsonl with the chat's own state machine, one request per slot. */
export class LogWriter {
	readonly authors: readonly Author[];
	readonly #chat = new ReplicatedState(defaults);
	readonly #path: string;
	#lines = '';

	/** Begins a log of the given version, by default the latest, and opens a session for each person. */
	constructor(path: string, people: number, version?: number) {
		this.#path = path;
		this.#apply(createVersionRequest(version));
		this.authors = Array.from({length: people}, (_, index) =>
			this.open(`person${index}`, index.toString(16).padStart(32, '0')),
		);
	}

	/** Opens a session for a new person, whose id and device are `client`. */
	open(nick: string, client: string): Author {
		const opener = {
			claimsName: true,
			device: client,
			nameKey: nameKeyOf(nick),
			standing: 'open' as const,
			invitation: null,
		};
		this.#apply({type: 'openSession', client, nick, nonce: client, opener});
		return {client, nick, session: this.#chat.appliedSlot, sequence: 0};
	}

	/** The position of the last message. */
	get position(): number {
		return this.#chat.position;
	}

	/** Adds a message, and returns its size in the log. Throws if the chat declines it. */
	add(author: Author, content: Pick<MessageRequest, 'text' | 'target' | 'original'>): number {
		const position = this.position + 1;
		author.sequence++;
		const bytes = this.#apply({type: 'message', ...author, ...content});
		if (this.position !== position) throw new Error(`message ${position} was declined`);
		if (this.#lines.length > 1_000_000) this.flush();
		return bytes;
	}

	flush(): void {
		appendFileSync(this.#path, this.#lines);
		this.#lines = '';
	}

	#apply(request: Request): number {
		const slot = this.#chat.appliedSlot + 1;
		const {logText} = this.#chat.apply(slot, {at: Date.UTC(2026, 0) + slot * 1000, requests: [request]});
		this.#lines += logText;
		return Buffer.byteLength(logText);
	}
}
