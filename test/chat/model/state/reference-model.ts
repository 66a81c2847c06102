import {createHash} from 'node:crypto';
import type {
	ChatMessage,
	RequestResult,
	SubmittedRequest,
} from '../../../../source/chat/model/state/types.ts';

type Row = {
	client: string;
	/** The id of the session's owner, or '' if unknown. */
	person: string;
	/**
	 * The session's eviction group: its owner's id if the owner had written at least eight messages when it was
	 * last used, otherwise ''.
	 */
	group: string;
	session: number;
	nonce: string;
	last: number;
	result: RequestResult | undefined;
	lastUsed: number;
};

/**
 * The simplest correct implementation of ReplicatedState: a linearly searched list of sessions, a counter for
 * LRU order, and hashes over whole buffers. Applies one request at a time, and assumes that everyone who
 * opens a session is trusted and has a unique name.
 */
export class ReferenceModel {
	readonly capacity: number;
	rows: Row[] = [];
	messages: ChatMessage[] = [];
	hash = '0'.repeat(64);
	slot = 0;
	retries = 0;
	evictedThrough = 0;
	#useCount = 0;
	/** The use count at which each group last changed size. */
	readonly #changes = new Map<string, number>();
	readonly #messageCounts = new Map<string, number>();
	#text = '';

	constructor(capacity: number) {
		this.capacity = capacity;
	}

	find(client: string): Row | undefined {
		return this.rows.find(row => row.client === client);
	}

	begin(slot: number): void {
		this.slot = slot;
		this.retries = 0;
		this.#text = '';
	}

	request(request: SubmittedRequest, at: number): RequestResult | undefined {
		const {client, nick} = request;
		let row = this.find(client);
		if (request.type !== 'message') {
			const {nonce} = request;
			const opener = request.type === 'openSession' ? request.opener : undefined;
			if (row?.nonce !== nonce) {
				const last = row?.last ?? 0;
				this.rows = this.rows.filter(other => other !== row);
				const person = opener?.device ?? '';
				const {group, lastUsed} = row ?? {group: '', lastUsed: 0};
				row = {client, person, group, session: this.slot, nonce, last, result: undefined, lastUsed};
				this.rows.push(row);
				this.#use(row);
				this.#add({at, openSession: {client, nick, nonce, ...opener}});
			}

			return {status: 'opened', client, nonce, session: row.session, sequence: row.last};
		}

		const {session, sequence, text} = request;
		const unknownThrough = Math.max(row?.session ?? 0, this.evictedThrough);
		if (!row || row.session !== session)
			return {status: 'expired', client, session, sequence, unknownThrough};
		if (sequence === row.last && row.result) {
			this.retries++;
			return row.result;
		}

		if (sequence <= row.last) return undefined;
		if (sequence !== row.last + 1) return {status: 'gap', client, session, sequence};
		const position = this.messages.length + 1;
		const message = {position, slot: this.slot, client, sequence, author: row.person, nick, text, at};
		this.messages.push(message);
		this.#add(message);
		row.last = sequence;
		if (row.person !== '')
			this.#messageCounts.set(row.person, (this.#messageCounts.get(row.person) ?? 0) + 1);
		this.#use(row);
		row.result = {status: 'ok', client, session, sequence, position, slot: this.slot};
		return row.result;
	}

	end(): void {
		const evicted: string[] = [];
		while (this.rows.length > this.capacity) {
			const largest = this.groups.at(-1)!.length;
			const [oldest] = this.groups.find(group => group.length === largest)!;
			const {group, result, session} = oldest!;
			this.#changes.set(group, ++this.#useCount);
			this.rows = this.rows.filter(row => row !== oldest);
			evicted.push(oldest!.client);
			this.evictedThrough = Math.max(this.evictedThrough, session, result?.status === 'ok' ? result.slot : 0);
		}

		if (evicted.length > 0) this.#add({evicted});
		if (this.#text === '') this.#add({noOp: true});
		this.hash = createHash('sha256').update(this.hash).update(this.#text).digest('hex');
	}

	#add(line: object): void {
		this.#text += `${JSON.stringify({position: this.messages.length, slot: this.slot, ...line})}\n`;
	}

	#use(row: Row): void {
		const group = (this.#messageCounts.get(row.person) ?? 0) < 8 ? '' : row.person;
		const isNew = row.lastUsed === 0;
		if (!isNew && group !== row.group) this.#changes.set(row.group, ++this.#useCount);
		if (isNew || group !== row.group) this.#changes.set(group, ++this.#useCount);

		row.group = group;
		row.lastUsed = ++this.#useCount;
	}

	/** The eviction groups, smallest first. Ties are ordered by least recently changed. */
	get groups(): ReadonlyArray<readonly Row[]> {
		const rows = this.rows.toSorted((one, other) => one.lastUsed - other.lastUsed);
		const changeOf = ([row]: readonly Row[]) => this.#changes.get(row!.group)!;
		return [...Map.groupBy(rows, ({group}) => group).values()].toSorted(
			(one, other) => one.length - other.length || changeOf(one) - changeOf(other),
		);
	}

	get text(): string {
		return this.#text;
	}
}
