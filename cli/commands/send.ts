import type {Client} from '../../source/chat/client/client.ts';
import type {SubmitResult} from '../../source/chat/client/session/session-results.ts';
import {choosesNewOwner} from '../../source/chat/model/state/contacts.ts';
import {namesSeveral} from '../../source/chat/model/state/group-names.ts';
import {loadRoom, mainRoom, targetOf} from '../../source/chat/model/state/rooms.ts';
import {CredentialFinder} from '../../source/chat/model/text/invitations.ts';
import {splitMessage} from '../../source/chat/model/text/split-message.ts';
import {UsageError, UserError} from '../../source/common/errors.ts';
import {suggestion} from '../../source/common/text/suggestion.ts';
import {parseConversation} from '../arguments/conversation-argument.ts';
import type {Flags} from '../arguments/flags.ts';
import {withClient} from '../cluster/cluster-access.ts';
import {loadContext, nickOf} from '../cluster/context.ts';
import {selectPerson} from '../cluster/select-person.ts';
import {readText} from '../input/text-input.ts';
import {log} from '../output.ts';
import {untilShutdown} from '../shutdown.ts';

/**
 * `paxos-chat send ROOM [TEXT…]`: posts one text, in as many messages as it needs. It stops at the first one
 * that is not stored, so the chat always has a prefix of the text, and the error says how long that is.
 */
export async function send([name = '', ...words]: readonly string[], flags: Flags): Promise<void> {
	let parts: readonly string[] = [];
	const submitted: Array<Promise<SubmitResult>> = [];
	try {
		// A comma after the blank, as in `@ann ,bob`, leaves a name empty too.
		const room = parseConversation(name.startsWith('@') && /^,\S*$/.test(words[0] ?? '') ? `${name},` : name);
		const context = await loadContext(flags, {isUnattended: true});
		parts = partsOf(await readText(words), room, flags);
		const post: Parameters<typeof withClient<void>>[2] = async (client, withTimeout) => {
			await withTimeout(client.untilProfile(), 'no replica answered');
			if (!flags.create) await withTimeout(requireRoom(client, room), 'no replica answered');
			const session = client.userSession(nickOf(flags, context.cluster), {
				onRenamed(nick, takenNick) {
					if (takenNick !== null) log(`${takenNick} is taken, so you are ${nick}`);
				},
			});
			for (const part of parts) {
				submitted.push(session.submit(part, targetOf(room)));
				const result = await withTimeout(submitted.at(-1)!, 'no acknowledgement arrived');
				if (result.status !== 'ok') throw new UserError(`${room}: ${result.reason}`);
			}
		};
		await withClient(
			context,
			await selectPerson(context),
			(...access) => Promise.race([post(...access), failOnShutdown()]),
			{
				readsCorrespondents: true,
				withGroups: true,
			},
		);
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		// The client is closed by now, so every message has its result.
		const outcome = describeOutcome(await Promise.all(submitted), parts.length);
		throw new UserError(`${outcome}: ${error.message}`, error.exitCode);
	}
}

async function failOnShutdown(): Promise<never> {
	await untilShutdown();
	throw new UserError('interrupted');
}

/** Splits the text. Throws a UserError for a text that must not be sent, before any of it is. */
function partsOf(text: string, room: string, {code, force}: Flags): readonly string[] {
	const isPrivate = room.startsWith('@');
	const refusal = new CredentialFinder().check(text, isPrivate);
	if (refusal !== undefined) throw new UserError(refusal);
	const parts = splitMessage(text, {isCode: code});
	if (isPrivate && !namesSeveral(room) && !force && parts.some(choosesNewOwner))
		throw new UsageError(
			`the message "!new" accepts whoever has the name ${room} now: add --force if you mean that`,
		);
	return parts;
}

/**
 * Throws a UserError for a room without messages. Its name may be misspelled, or be a nick without its @, or
 * the first word of a text whose target the shell has dropped.
 */
async function requireRoom(client: Client, room: string): Promise<void> {
	if (room.startsWith('@') || room === mainRoom || room === loadRoom) return;
	const listed = () => [mainRoom, ...client.store.getSnapshot().rooms.map(({name}) => name)];
	// The list has only the most recently used rooms, but also those whose messages were dropped. It may not
	// have arrived yet, but precedes the answer to a read.
	if (listed().includes(room)) return;
	if ((await client.read({room, limit: 1})).length > 0 || listed().includes(room)) return;
	const nick = room.slice(1);
	const names = listed().map(name => name.slice(1));
	const hint = suggestion(nick, names) || `; for a private message, write @${nick}`;
	throw new UsageError(`${room} has no messages yet, so it needs --create${hint}`);
}

function describeOutcome(results: readonly SubmitResult[], total: number): string {
	const stored = results.filter(({status}) => status === 'ok').length;
	const isInDoubt = results.at(-1)?.status === 'unknown';
	if (isInDoubt && total === 1) return 'the text may or may not be stored';
	if (!isInDoubt && stored === 0) return 'nothing was stored';
	return `stored ${stored} of ${total} parts${isInDoubt ? ', and perhaps the next' : ''}`;
}
