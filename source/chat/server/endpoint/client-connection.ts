import {networksOf} from '../../../common/sockets/local-address.ts';
import type {ResultRow} from '../../model/protocol/events.ts';
import {estimatePageBytes, minPageBytes, Receipts} from '../../model/protocol/slow-links.ts';
import {chooseVersion} from '../../model/protocol/versions.ts';
import type {Members} from '../../model/state/members.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {Admission, Principal} from './admission.ts';
import {AnnouncedPeople} from './announced-people.ts';
import type {ClientSocket, ConnectionUsage} from './client-network.ts';

/** Answers questions about a connection's additional people from the current replicated state. */
type People = Pick<Members, 'devicesOf'> & Pick<Admission, 'hasAccess'>;

/** Estimated memory used by one attached client. */
const clientBytes = 600;

/** The state of a connection from a client, monitor or administrator. */
export class ClientConnection implements ConnectionUsage {
	/** The authenticated principal; null until the hello is accepted. */
	principal: Principal | null = null;
	readonly nonce: string;
	readonly version: number;
	readonly address: string;
	/** The networks that contain the remote address, widest first. */
	readonly networks: readonly string[];
	/** Additional people on this connection, keyed by device id. */
	readonly others = new Map<string, Principal>();
	/** Owners of the sessions that do not belong to the principal, keyed by session id. */
	readonly #owners = new Map<string, Principal>();
	/** Age of the connection, as accumulated by `advanceTime`. */
	ageMs = 0;
	hasSentHello = false;
	/** Whether the client can decode the short form of a page. */
	takesRuns = false;
	/** Whether the client's roster lists the guests. */
	takesGuests = true;
	protocolErrors = 0;
	sharePath: readonly string[];
	isGateway = false;
	cancelConfirm = () => {};
	/** Two-way mapping between the ids of attached clients and their indexes on the wire. */
	readonly sessionIds = new Map<number, string>();
	readonly sessionIndexes = new Map<string, number>();
	/** Total number of attachments so far, and thus the next session index. Indexes are never reused. */
	attachmentCount = 0;
	pendingRequestCount = 0;
	readonly announced = new AnnouncedPeople();
	/** Estimated memory used by this connection's presence list. */
	presenceBytes = 0;
	/** Cache of the additional people's verified signatures, each prefixed with its public key. */
	readonly signatures = new Set<string>();
	/** Results collected for the next `results` event. */
	queuedResults: ResultRow[] = [];
	isExecutingCommand = false;
	pausedUntil = 0;
	readonly receipts = new Receipts();

	readonly socket: ClientSocket;
	readonly #onRefused: (reason: string) => void;
	readonly #people: People;

	constructor(socket: ClientSocket, nonce: string, onRefused: (reason: string) => void, people: People) {
		this.#people = people;
		this.#onRefused = onRefused;
		this.socket = socket;
		this.nonce = nonce;
		this.version = chooseVersion(socket.query.version);
		this.address = socket.address;
		this.networks = networksOf(this.address);
		this.sharePath = this.networks;
	}

	/** Whether the connection is closed or closing. Incoming events are then ignored. */
	get isClosed(): boolean {
		return this.socket.isClosed;
	}

	get isTrusted(): boolean {
		return this.principal?.isTrusted === true;
	}

	get stateBytes(): number {
		return this.presenceBytes + 2 * this.announced.characters + clientBytes * this.sessionIds.size;
	}

	get network(): string {
		return this.networks[0]!;
	}

	get role(): Principal['role'] | null {
		return this.principal?.role ?? null;
	}

	/** Returns the person who owns this client's session. */
	principalOf(client: string): Principal {
		return this.#owners.get(client) ?? this.principal!;
	}

	/** Records the owner of a client's session. Null means the connection's own principal. */
	setOwner(client: string, owner: Principal | null): void {
		if (owner) this.#owners.set(client, owner);
		else this.#owners.delete(client);
	}

	/** Removes the additional people who no longer own a session on this connection. */
	forgetAbsentPeople(): void {
		const present = new Set(Array.from(this.#owners.values(), ({device}) => device));
		for (const device of this.others.keys()) if (!present.has(device)) this.others.delete(device);
	}

	/**
	 * Finds a person who uses this connection, either as its principal or as an additional user with access.
	 */
	findPerson(person: string): Principal | undefined {
		if (person !== '' && person === this.principal!.person) return this.principal!;
		if (this.others.size === 0) return undefined;
		const {devicesOf, hasAccess} = this.#people;
		return devicesOf(person)
			.map(({id}) => this.others.get(id))
			.find(other => other && hasAccess(other));
	}

	/**
	 * Whether this connection may see a message. Even trusted connections see only their own private messages.
	 */
	mayRead({target}: ChatMessage): boolean {
		return target?.readers === undefined || this.isAmong(target.readers);
	}

	/** Whether a private message with these readers is for one of this connection's people. */
	isAmong(readers: readonly string[]): boolean {
		return readers.some(person => this.findPerson(person));
	}

	get isSlow(): boolean {
		return this.socket.isSlow;
	}

	whenDrained(callback: () => void): void {
		this.socket.whenDrained(callback);
	}

	/**
	 * Call it right before the answer to a `subscribe` or a `read`, so that the client can time its link alone.
	 */
	announcePage(messages: readonly ChatMessage[]): void {
		if (estimatePageBytes(messages) >= minPageBytes) this.socket.emit('pageFollows', {});
	}

	/** Sends the reason in a `refused` event, then closes the connection. */
	refuse(reason: string): void {
		if (this.isClosed) return;
		this.#onRefused(reason);
		this.socket.emit('refused', reason);
		this.socket.close();
	}

	/**
	 * Advances the connection's timers. The caller passes a fixed interval rather than reading a clock, so
	 * connections do not time out just because this process was suspended.
	 */
	advanceTime(elapsedMs: number): void {
		this.ageMs += elapsedMs;
		this.socket.advanceTime(elapsedMs);
	}
}
