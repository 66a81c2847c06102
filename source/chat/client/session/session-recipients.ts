import {includesName} from '../../model/people/names.ts';
import {choosesNewOwner} from '../../model/state/contacts.ts';
import {namesOf, namesSeveral} from '../../model/state/group-names.ts';
import type {Destination} from '../../model/state/types.ts';
import type {ClientStore} from '../store/client-store.ts';
import type {MessageOperation, SessionOperation} from './session-operations.ts';

/** Addresses a session's private messages to people, because a name may pass from one person to another. */
export class SessionRecipients {
	readonly #client: {readonly store: ClientStore};
	/** Returns the id of the session's person, if it is known. */
	readonly #userOf: () => string | undefined;
	/**
	 * The names to which all waiting and future messages are addressed with the result of `readCorrespondents`.
	 */
	readonly #knownNames = new Set<string>();

	constructor(client: {readonly store: ClientStore}, userOf: () => string | undefined) {
		this.#client = client;
		this.#userOf = userOf;
	}

	/**
	 * Adds to a private message the ids of the people whom its conversation is with, as far as they are known.
	 * Only the text `!new` to a single name goes to whoever has that name now.
	 */
	address(text: string, target: Destination | undefined): Destination | undefined {
		if (!isToName(target) || isToNewOwner(text, target)) return target;
		const [user, names] = [this.#userOf(), namesOf(target.room)];
		const given = target.recipient?.split(',');
		// The session reports a malformed list.
		if (!user || (given && (given.length !== names.length || target.recipient === ''))) return target;
		const {correspondents} = this.#client.store;
		const people = names.map((name, index) => given?.[index] || correspondents.get(user, `@${name}`));
		return people.some(Boolean) ? {...target, recipient: people.join(',')} : target;
	}

	/**
	 * Once a `!new` is in the log, lets later messages to that name reach its new owner, including the queued
	 * ones.
	 */
	followNewOwner(
		{text, target}: MessageOperation,
		position: number,
		queued: () => readonly SessionOperation[],
	): void {
		if (!isToName(target) || !isToNewOwner(text, target)) return;
		const user = this.#userOf();
		if (!user) return;
		this.#client.store.correspondents.forget(user, target.room, position);
		this.#readdress(queued(), namesOf(target.room));
	}

	/** Returns the names by which alone a message goes, and whose correspondents have not been read yet. */
	unknownNames({text, requestedTarget: target}: MessageOperation): readonly string[] {
		if (!isToName(target) || isToNewOwner(text, target)) return [];
		const given = target.recipient?.split(',');
		return namesOf(target.room).filter((name, index) => !given?.[index] && !this.#knownNames.has(name));
	}

	/**
	 * Records that the correspondents of these names have been read, and addresses the waiting messages to
	 * them.
	 */
	learn(names: readonly string[], waiting: readonly SessionOperation[]): void {
		for (const name of names) this.#knownNames.add(name);
		this.#readdress(waiting, names);
	}

	/** Addresses the unsent messages to any of these names again. */
	#readdress(operations: readonly SessionOperation[], names: readonly string[]): void {
		for (const each of operations)
			if (
				each.type === 'message' &&
				isToName(each.target) &&
				namesOf(each.target.room).some(name => includesName(names, name))
			)
				each.target = this.address(each.text, each.requestedTarget);
	}
}

/** Whether a message is addressed to people's names, rather than to a room or to another message. */
const isToName = (target: Destination | undefined): target is Destination & {readonly room: string} =>
	target?.room?.startsWith('@') === true && !target.reference;

const isToNewOwner = (text: string, {room}: Destination): boolean =>
	choosesNewOwner(text) && !namesSeveral(room);
