import {decodeValue, encodeValue} from '../../../../source/chat/model/protocol/value-codec.ts';
import {latestLogVersion} from '../../../../source/chat/model/state/log-version.ts';
import {toOriginal} from '../../../../source/chat/model/state/references.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {
	type ChatMessage,
	type ChatValue,
	emojiNames,
	type Invite,
	type MessageRequest,
	type Opener,
	type Reference,
	type Request,
	type RequestTarget,
} from '../../../../source/chat/model/state/types.ts';
import {Random} from '../../../../source/simulation/random.ts';

/** Applies the next slot, and returns everything that a replica learns about its requests from the state. */
export function outcomeOf(state: ReplicatedState, value: ChatValue) {
	const known = value.requests.map(request => [state.isObsolete(request), state.resultOf(request)]);
	return {known, ...state.apply(state.appliedSlot + 1, value), end: state.end};
}

const hashOf = (id: number): string => id.toString(16).padStart(32, '0');
const nameOf = (id: number): string => `üser${id}`;

/**
 * A chat that never stops, with builders for every kind of request. Devices, clients, names, invitations and
 * rooms are numbered from one range, so that random requests often refer to one that exists.
 */
export class RandomChat {
	readonly state: ReplicatedState;
	readonly random: Random;
	readonly slots: Array<{readonly value: ChatValue; readonly outcome: ReturnType<typeof outcomeOf>}> = [];
	readonly #messages: ChatMessage[] = [];
	readonly #sessions = new Map<string, {readonly session: number; readonly nick: string; sequence: number}>();
	#ids = 6;
	#nonces = 0;
	#at = 0;

	constructor(seed: number, sessions: number) {
		this.random = new Random(seed);
		this.state = new ReplicatedState({sessions});
	}

	newId(): number {
		return this.#ids++;
	}

	/** Applies the requests as one slot. */
	apply(...requests: readonly Request[]): void {
		this.#applyValue({at: ++this.#at, requests});
	}

	/** Applies a slot of random requests and retries, or sometimes a change of voters. */
	applyRandom(): void {
		const {random} = this;
		const at = this.#at + (random.chance(0.02) ? 2_000_000 : 1);
		this.#at = at;
		if (random.chance(0.03)) {
			const voters = [0, 1, 2].slice(this.random.below(3)).map(id => ({id, storageId: hashOf(id)}));
			this.#applyValue({at, requests: [], next: {epoch: this.state.configuration.epoch + 1, voters}});
			return;
		}

		const requests = Array.from({length: this.random.below(5)}, () => {
			if (random.chance(0.15)) return this.slots[this.#index(this.slots.length)]?.value.requests[0] ?? [];
			const {message, openSession} = this.#generators;
			return random.pick([message, message, openSession, random.pick(Object.values(this.#generators))])();
		});
		this.#applyValue(decodeValue(encodeValue({at, requests: requests.flat()}))!);
	}

	open(device: number, {name = device, client = device} = {}, details: Partial<Opener> = {}): Request {
		const opener = {
			device: hashOf(device),
			nameKey: nameOf(name),
			claimsName: true,
			standing: 'open' as const,
		};
		return {
			type: 'openSession',
			...this.#head(name),
			client: hashOf(client),
			opener: {...opener, invitation: null, ...details},
		};
	}

	/** Returns the next message of a client's latest session. */
	post(id: number, target?: RequestTarget): MessageRequest {
		const client = hashOf(id);
		const session = this.#sessions.get(client) ?? {session: 1, nick: nameOf(id), sequence: 0};
		session.sequence++;
		const text = this.random.pick(['hello', ' "a\\b"\n', 'größer\u2028😀']);
		return {type: 'message', client, ...session, text, ...(target && {target})};
	}

	refer(client: number, reference: Reference): Request {
		const message = this.#messages[reference.position - 1];
		return {
			...this.post(client, {salt: hashOf(0), reference}),
			original: message ? toOriginal(message) : null,
		};
	}

	invite(id: number, access: Invite['access']): Request {
		const invitation = {
			invitation: hashOf(id),
			access,
			validForMs: 3_000_000,
			...(id % 2 === 0 && {reissues: true as const}),
		};
		return {type: 'invite', ...this.#change(id), nameKey: nameOf(id), ...invitation};
	}

	link(device: number, link: number) {
		return {type: 'link', ...this.#change(device), standing: 'open', invitation: hashOf(link)} as const;
	}

	addDevice(device: number, link: number): Request {
		return {type: 'addDevice', ...this.#change(device), name: `host${device}`, invitation: hashOf(link)};
	}

	removeDevice(device: number, removed: number): Request {
		return {type: 'removeDevice', ...this.#change(device), standing: 'open', removed: hashOf(removed)};
	}

	/**
	 * A generator for every type of request. `test/tsconfig.json` lists this file, so that none can be missing.
	 */
	readonly #generators: Record<Request['type'], () => Request> = {
		message: () => this.#randomMessage(),
		openSession: () => {
			const {random} = this;
			const device = this.#id();
			const usually = () => (random.chance(0.7) ? device : this.#id());
			return this.open(
				device,
				{name: usually(), client: usually()},
				{
					claimsName: random.chance(0.9),
					standing: random.pick(['secret', 'open', 'none']),
					invitation: random.chance(0.5) ? hashOf(this.#id()) : null,
					...random.pick<Partial<Opener>>([{}, {intent: 'rename'}]),
					...(random.chance(0.5) && {spelling: nameOf(usually())}),
				},
			);
		},
		invite: () => this.invite(this.#id(), this.random.pick(['write', 'read', 'gateway', 'recovery'])),
		revoke: () => ({type: 'revoke', ...this.#change(0), nameKey: nameOf(this.#id())}),
		redact: () => ({type: 'redact', ...this.#change(0), position: this.#position()}),
		link: () => ({
			...this.link(this.#id(), this.#id()),
			standing: this.random.pick(['secret', 'open', 'none']),
		}),
		addDevice: () => this.addDevice(this.random.chance(0.5) ? this.newId() : this.#id(), this.#id()),
		removeDevice: () => this.removeDevice(this.#id(), this.#id()),
		changeReplicas: () => ({
			type: 'changeReplicas',
			...this.#change(0),
			after: this.state.replicas.state.slot,
			places: Array.from({length: 3 + this.random.below(3)}, (_, id) => ({
				id,
				host: 'localhost',
				port: 7100 + id,
				...(this.random.chance(0.3) && {isLeaving: true}),
			})),
		}),
		raiseLogVersion: () => ({type: 'raiseLogVersion', version: latestLogVersion}),
		fillSlot: () => ({type: 'fillSlot', slot: this.state.appliedSlot + this.random.below(2)}),
	};

	#randomMessage(): Request {
		const {random} = this;
		const [client, other, position] = [this.#id(), this.#id(), this.#position()];
		const author = Number.parseInt(this.#messages[position - 1]?.client ?? '0', 16);
		const readers = [hashOf(client), hashOf(other)];
		const amendments: Record<Reference['kind'], () => Request> = {
			reply: () => this.refer(client, {kind: 'reply', position}),
			edit: () => this.refer(author, {kind: 'edit', position}),
			delete: () => this.refer(random.pick([author, client]), {kind: 'delete', position}),
			react: () => this.refer(client, {kind: 'react', position, emoji: random.pick(emojiNames.slice(0, 2))}),
		};
		return random.pick([
			...Object.values(amendments),
			() => this.post(client),
			() => this.post(client, {room: '#load'}),
			() => this.post(client, {isTopic: true, ...(other > 0 && {room: `#房间${other}`})}),
			() => this.post(client, {room: `#房间${other}`, ...(random.chance(0.2) && {isNotice: true})}),
			() => this.post(client, {room: `@${nameOf(other)}`, nameKey: nameOf(other), readers, salt: hashOf(0)}),
			// A reference without its original, which is what a lagging replica proposes.
			() => this.post(client, {reference: {kind: 'reply', position}}),
		])();
	}

	#applyValue(value: ChatValue): void {
		const outcome = outcomeOf(this.state, value);
		this.slots.push({value, outcome});
		this.#messages.push(...outcome.messages);
		for (const result of outcome.results) {
			const {client, session, sequence} = result;
			const known = this.#sessions.get(client);
			if (result.status === 'busy' && known?.session === session) known.sequence = sequence - 1;
			if (result.status !== 'opened' || session !== this.state.appliedSlot) continue;
			const request = value.requests.find(each => 'nonce' in each && each.nonce === result.nonce);
			if (request?.type === 'openSession')
				this.#sessions.set(client, {session, sequence, nick: request.nick});
		}
	}

	#head(name: number) {
		return {nonce: `${this.#nonces++}`, nick: nameOf(name)};
	}

	#change(device: number) {
		return {...this.#head(device), client: 'changes', device: hashOf(device)};
	}

	#id(): number {
		return this.#index(this.#ids);
	}

	#position(): number {
		return 1 + this.#index(this.#messages.length + 1);
	}

	/** Picks an index, preferring the oldest entries, which are evicted next, and the newest. */
	#index(length: number): number {
		const offset = this.random.below(Math.min(length, this.random.pick([4, 4, 40, length])));
		return this.random.chance(0.5) ? offset : length - 1 - offset;
	}
}
