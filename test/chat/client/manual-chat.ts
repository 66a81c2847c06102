import type {Outbox} from '../../../source/chat/client/session/outbox.ts';
import {
	Session,
	type SessionClient,
	type SessionOptions,
} from '../../../source/chat/client/session/session.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import type {MessageRange} from '../../../source/chat/model/protocol/events.ts';
import {newNonce} from '../../../source/chat/model/protocol/nonce.ts';
import {groupsLogVersion} from '../../../source/chat/model/state/log-version.ts';
import type {Members} from '../../../source/chat/model/state/members.ts';
import {toOriginal} from '../../../source/chat/model/state/references.ts';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import {resultIdOf} from '../../../source/chat/model/state/requests.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {completeRequest} from '../../../source/chat/server/endpoint/request-completion.ts';
import {personOf} from '../../support/person-of.ts';

/**
 * Real sessions, connected to the real state machine. The test takes the place of the network, and decides
 * when requests are applied and when alice's store learns of them. A `person` is a label that survives
 * renames; `personOf` makes it an id.
 */
export class ManualChat {
	readonly log: ChatMessage[] = [];
	store = new ClientStore();
	readonly #now: number;
	readonly #state = new ReplicatedState({sessions: 100});
	readonly #sessions = new Map<string, Session>();

	/** `now` is the time of every slot, in Unix milliseconds. */
	constructor(now = 0) {
		this.#now = now;
	}

	/** Starts alice's client with this store, and returns its session. */
	startClient(
		store: ClientStore,
		options?: SessionOptions,
		outbox?: Outbox,
		readCorrespondents?: SessionClient['readCorrespondents'],
	): Session {
		const session = new Session(
			{...sessionClientOf('alice', store), outbox, readCorrespondents},
			'alice',
			options,
		);
		this.store = store;
		this.#sessions.set('alice', session);
		return session;
	}

	get members(): Members {
		return this.#state.members;
	}

	/** Lets a person write under a nick without a rename, if the chat allows it. */
	open(person: string, nick: string): void {
		void this.#sessionOf(person).open(nick);
		this.applyRequests(person);
	}

	post(person: string, room: string, text: string): void {
		void this.#sessionOf(person).submit(text, targetOf(room));
		this.applyRequests(person);
	}

	rename(person: string, nick: string): void {
		void this.#sessionOf(person).rename(nick);
		this.applyRequests(person);
		this.publishRoster();
	}

	revoke(person: string): void {
		const {nick} = this.#sessionOf(person);
		void this.#sessionOf(`revoker of ${person}`, nick).change({type: 'revoke'});
		this.applyRequests(`revoker of ${person}`);
	}

	/** Revokes a person, and invites `successor` under the same nick. */
	replace(person: string, successor: string): void {
		this.revoke(person);
		this.invite(successor, this.#sessionOf(person).nick);
	}

	invite(person: string, nick: string): void {
		const invitation = this.#issue(nick, person);
		void this.#sessionOf(person, nick).open();
		this.applyRequests(person, invitation);
		this.publishRoster();
	}

	/** Renames a person to a retired nick, which takes an invitation. */
	reissue(person: string, nick: string): void {
		const invitation = this.#issue(nick, `${person} as ${nick}`);
		void this.#sessionOf(person).rename(nick);
		this.applyRequests(person, invitation);
		this.publishRoster();
	}

	#issue(nick: string, label: string): string {
		const operator = this.#sessionOf(`inviter of ${label}`, nick);
		const invitation = personOf(label);
		void operator.change({type: 'invite', invitation, access: 'write', validForMs: 1000, reissues: true});
		this.applyRequests(`inviter of ${label}`);
		return invitation;
	}

	/** Applies all queued requests of a person, as a replica would. */
	applyRequests(person: string, invitation: string | null = null): void {
		const session = this.#sessionOf(person);
		const sender = {device: personOf(person), invitation, isTrusted: false, withGroups: true} as const;
		const chat = {
			members: this.members,
			writerOf: this.#state.writerOf.bind(this.#state),
			logVersion: {version: groupsLogVersion, slot: 0},
		};
		while (session.request !== null) {
			session.onSent(0);
			let request = completeRequest(session.request, sender, chat, true, newNonce);
			if (typeof request === 'string') {
				this.refuseRequest(person, request);
				continue;
			}

			if ('denial' in request) {
				this.refuseRequest(person, request.denial, request.name);
				continue;
			}

			if (request.type === 'message' && request.target?.reference) {
				const original = this.log[request.target.reference.position - 1];
				request = {...request, original: original ? toOriginal(original) : null};
			}

			const {messages, results} = this.#state.apply(this.#state.appliedSlot + 1, {
				at: this.#now,
				requests: [request],
			});
			this.log.push(...messages);
			session.onResult({...results[0]!, sessionIndex: 0});
		}
	}

	refuseRequest(person: string, reason: string, name?: string): void {
		const session = this.#sessionOf(person);
		if (session.request !== null)
			session.onResult({
				...resultIdOf(session.request),
				status: 'refused',
				reason,
				...(name && {name}),
				sessionIndex: 0,
			});
	}

	/** Sends alice the messages after a position. She has to read any earlier ones that she lacks. */
	publishMessages(after = this.store.receivedPosition): void {
		const messages = this.log.slice(after);
		if (messages.length > 0) this.store.append(visiblePart({after, end: this.log.length, messages}));
	}

	publishRoster(): void {
		const {members, appliedSlot: slot} = this.#state;
		this.store.setRoster({people: members.renamedPeople(), members: members.memberNicks(), slot});
	}

	#sessionOf(person: string, nick = person): Session {
		if (!this.#sessions.has(person))
			this.#sessions.set(person, new Session(sessionClientOf(person, new ClientStore()), nick));
		return this.#sessions.get(person)!;
	}
}

const sessionClientOf = (person: string, store: ClientStore): SessionClient => ({
	store,
	newNonce,
	withGroups: true,
	personOf: () => personOf(person),
	sendRequest: () => {},
	onSessionIdChanged: () => {},
});

export const visiblePart = (range: MessageRange): MessageRange => ({
	...range,
	messages: range.messages.filter(({target}) => target?.readers?.includes(personOf('alice')) ?? true),
});
