/** The part of the client that the package exports; see docs/client.md. */

import * as v from 'valibot';
import {expose} from '../../../common/expose.ts';
import {
	keepFolder,
	rememberedPath,
	rememberReplicas,
	resolveChat,
	resolveChatForAnyKey,
} from '../../device/chat-folder.ts';
import {chooseConfig} from '../../device/config-path.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {readConfig} from '../../model/configuration/config.ts';
import {withKnownReplicas} from '../../model/configuration/known-replicas.ts';
import type {Renames} from '../../model/people/names.ts';
import type {Presence} from '../../model/protocol/events.ts';
import {createIdentity, type Identity} from '../../model/protocol/identity.ts';
import {mainRoom} from '../../model/state/rooms.ts';
import type {ChatMessage, EmojiName} from '../../model/state/types.ts';
import {Client} from '../client.ts';
import {ClientError} from '../client-error.ts';
import type {ClientOptions} from '../client-options.ts';
import {readByRecipient} from '../reading/filtered-reads.ts';
import type {Session} from '../session/session.ts';
import {type SubmitResult, unsent} from '../session/session-results.ts';
import type {ClientSnapshot, ConnectionStatus} from '../store/client-store.ts';
import {
	checkArgument,
	connectArgument,
	deleteArguments,
	filtersArgument,
	listenerArgument,
	nickArgument,
	openArguments,
	presenceArgument,
	reactArguments,
	reasonArgument,
	renameArguments,
	replyArguments,
	submitArguments,
	wordArgument,
} from './public-arguments.ts';
import {type PublicDestination, withRoom} from './public-targets.ts';
import {readCredentials} from './user-credentials.ts';

/**
 * The options of `connect`, which are checked and copied at the call. Unknown options and `credentials:
 * undefined` are `invalid`.
 */
export type ConnectOptions = Pick<
	ClientOptions,
	| 'credentials'
	| 'subscribeFrom'
	| 'onMessages'
	| 'withAmendments'
	| 'withGroups'
	| 'onRedacted'
	| 'onDenied'
	| 'onThrottled'
	| 'readTimeoutMs'
> &
	(
		| {
				/** The name of a joined chat, which selects both the cluster and the person, as `--chat` does. */
				readonly chat: string;
				readonly cluster?: undefined;
		  }
		| {readonly cluster: ClusterConfig; readonly chat?: undefined}
	);

/**
 * A connection to a chat, which fails over between replicas until it is closed. All calls end when it is
 * closed or denied access; `read` and `untilProfile` then reject with a ClientError.
 */
export type PublicClient = Readonly<Pick<Client, 'clusterId' | 'untilProfile' | 'close'>> & {
	readonly store: PublicStore;
	/**
	 * Reads the messages that pass the filters, by default the latest 50 public ones. It reads from the
	 * connected replica, which may lag, and waits while the client is offline. The messages reflect their
	 * amendments, as those of the store do, in `lastEdit`, `editCount`, `isDeleted` and `reactions`.
	 *
	 * Rejects with a ClientError. Its code is `invalid` for an unknown filter, a malformed room, `room:
	 * undefined`, a bare `@`, a person without `recipient`, a `recipient` without a person, and a `text` that
	 * is too long. Catch that if a member supplies a filter.
	 */
	read(filters: ReadFilters): Promise<readonly ChatMessage[]>;
	/**
	 * Announces who is online through this client, replacing the previous list. Cuts long texts, and leaves out
	 * invalid nicks and rooms, and texts with an invitation. Throws a ClientError only if the list has the
	 * wrong shape.
	 */
	setPresence(people: readonly OwnPresence[]): void;
	/**
	 * Creates a session that posts under `nick`. Its messages fail if the user already has another name. A
	 * client can have up to 4,096 sessions that are not closed.
	 */
	session(nick: string): PublicSession;
	/** Creates a session that posts under the user's current nick, or under `nick` if the user has none yet. */
	userSession(nick: string): PublicSession;
};

/** Selects the messages to read. Only `room` must not be undefined. */
type ReadFilters = {
	/**
	 * A room such as `#ops` or, together with `recipient`, a person such as `@bob`. Default: all public rooms.
	 */
	readonly room?: string;
	/**
	 * The id of the person whose private conversation with the user is read, whatever the nick in `room`. It
	 * must be a message's `author`, as `replyTo` returns it, and never a member's text. For a group, `replyTo`
	 * lists all of its people. The read covers both directions, and the user's own id selects only their notes
	 * to themselves.
	 */
	readonly recipient?: string | undefined;
	/** Words that a message must all contain, with at most 100 characters in all. */
	readonly text?: string | undefined;
	/** A nick, whose owner's messages are found under earlier nicks too. */
	readonly from?: string | undefined;
	/**
	 * The positions between which to read, both excluded, or local dates such as `2026-03-31`, which stand for
	 * the start of that day. Default: the whole chat.
	 */
	readonly after?: number | string | undefined;
	readonly before?: number | string | undefined;
	/** Whether to find the last `limit` messages (-1, the default) or the first ones (1). */
	readonly by?: -1 | 1 | undefined;
	readonly limit?: number | undefined;
};

/** A person who is online through this client. Without `away`, they are not away. */
type OwnPresence = Omit<Presence, 'away'> & {readonly away?: string | null | undefined};

/**
 * Posts messages under one nick, in the order of the calls, and each at most once. A call with a wrong
 * argument resolves at once, with the code `invalid`.
 */
export type PublicSession = Readonly<
	Pick<Session, 'nick' | 'open' | 'rename' | 'reply' | 'edit' | 'delete' | 'react'>
> & {
	/**
	 * Submits a message; see `targetOf` and `replyTo`. Only a call without a second argument defaults to #main:
	 * a target that is undefined, lacks a `room` or has an unknown key is `invalid`.
	 *
	 * A text with an invitation or with the client's key is `invalid` outside a private conversation. To send
	 * one, use `submit` with a private target, because `reply` and `edit` accept it only if the private
	 * original is among the store's `messages`.
	 */
	submit(text: string, ...target: [] | [target: PublicDestination]): Promise<SubmitResult>;
	/** Closes the session permanently, and completes its pending messages as `failed` or `unknown`. */
	close(): void;
};

/** The observable state of a client. It fits React's `useSyncExternalStore`. */
export type PublicStore = Pick<PublicSnapshot, 'profile' | 'renames'> & {
	/** Returns the current state. While there are listeners, it changes only just before they are called. */
	getSnapshot(): PublicSnapshot;
	/** Calls `listener` after changes. Returns a function that unsubscribes it. */
	subscribe(listener: () => void): () => void;
};

/** The state of a client at one moment. `messages` and `people` need a subscription. */
export type PublicSnapshot = Pick<ClientSnapshot, 'messages' | 'people' | 'profile' | 'rooms'> & {
	readonly connection: PublicConnection;
	readonly renames: PublicRenames;
};

/** Whether messages can be sent now, and if not, why. */
type PublicConnection = Pick<ConnectionStatus, 'state' | 'description' | 'cause' | 'isDenied'>;

/** Translates the names in messages into the nicks that their owners have now. */
type PublicRenames = Pick<Renames, 'authorOf' | 'recipientOf'>;

/**
 * Creates a client, which acts as the current user unless `credentials` are given. Resolves without waiting
 * for a replica. Rejects with a ClientError if an option is invalid, and with a UserError if the chat's
 * configuration or the user's identity cannot be read.
 */
export function connect(options: ConnectOptions): Promise<PublicClient>;
export async function connect(options: unknown, surplus?: unknown): Promise<PublicClient> {
	const copy = checkArgument('connect', connectArgument, options, surplus);
	const onMessages: ConnectOptions['onMessages'] = copy.onMessages;
	const client = new Client({
		...copy,
		...(await selectChat(copy)),
		readsCorrespondents: true,
		onMessages: messages => onMessages?.(messages.map(withRoom)),
	});
	const {store} = client;
	return Object.assign(expose(client, ['clusterId', 'untilProfile']), {
		store: Object.assign(expose(store, ['profile', 'renames']), {
			getSnapshot: () => publicSnapshotOf(store.getSnapshot()),
			subscribe: (listener: unknown) =>
				store.subscribe(checkArgument('subscribe', listenerArgument, listener)),
		}),
		async read(filters: unknown, surplus?: unknown) {
			const wanted = checkArgument('read', filtersArgument, filters, surplus);
			return (await readByRecipient(client, wanted)).map(withRoom);
		},
		setPresence: (people: unknown) =>
			client.setPresence(checkArgument('setPresence', presenceArgument, people)),
		session: (nick: unknown) => exposeSession(client, client.session(v.parse(nickArgument, nick))),
		userSession: (nick: unknown) => exposeSession(client, client.userSession(v.parse(nickArgument, nick))),
		close: (reason: unknown) => client.close(v.parse(reasonArgument, reason)),
	});
}

/**
 * Derives an identity from a secret word or, without an argument, from a new random one. Throws a TypeError
 * for a word of fewer than 32 characters, and for undefined, which is what an unset variable yields.
 */
export function createPublicIdentity(...args: [] | [word: string]): Identity {
	if (args.length === 0) return createIdentity();
	const [word] = args;
	if (v.is(wordArgument, word)) return createIdentity(word);
	throw new TypeError(
		'createIdentity: the word must be a string of at least 32 characters, or others could guess the key; generate one with createIdentity().word',
	);
}

/** Caches a function's results, because users of the store compare snapshots and their parts by identity. */
function cached<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
	const values = new WeakMap<Key, Value>();
	return key => values.get(key) ?? values.set(key, compute(key)).get(key)!;
}

const publicMessageOf = cached(withRoom);
const publicMessagesOf = cached((messages: readonly ChatMessage[]) => messages.map(publicMessageOf));
const publicSnapshotOf = cached(
	(snapshot: ClientSnapshot): PublicSnapshot => ({
		...snapshot,
		messages: publicMessagesOf(snapshot.messages),
	}),
);

function exposeSession(client: Client, session: Session): PublicSession {
	return Object.assign(expose(session, ['nick']), {
		open: resolvingInvalid((nick?: string) => {
			checkArgument('open', openArguments, {nick});
			return session.open(nick);
		}),
		rename: resolvingInvalid((nick: string) => {
			checkArgument('rename', renameArguments, {nick});
			return session.rename(nick);
		}),
		submit: resolvingInvalid((text: string, ...rest: unknown[]) => {
			const [target, surplus] = rest.length === 0 ? [{room: mainRoom}] : rest;
			const copy = checkArgument('submit', submitArguments, {text, target}, surplus);
			return session.submit(text, copy.target);
		}),
		reply: resolvingInvalid((position: number, text: string, surplus?: unknown) => {
			checkArgument('reply', replyArguments, {position, text}, surplus);
			return session.reply(position, text);
		}),
		edit: resolvingInvalid((position: number, text: string, surplus?: unknown) => {
			checkArgument('edit', replyArguments, {position, text}, surplus);
			return session.edit(position, text);
		}),
		delete: resolvingInvalid((position: number) => {
			checkArgument('delete', deleteArguments, {position});
			return session.delete(position);
		}),
		react: resolvingInvalid((position: number, emoji: EmojiName) => {
			checkArgument('react', reactArguments, {position, emoji});
			return session.react(position, emoji);
		}),
		close: () => client.remove(session),
	});
}

/** Makes a session's method resolve with the error of `checkArgument`, as it does with any other failure. */
function resolvingInvalid<Values extends unknown[], Result>(method: (...values: Values) => Promise<Result>) {
	return async (...values: Values) => {
		try {
			return await method(...values);
		} catch (error) {
			if (error instanceof ClientError) return {...unsent, code: error.code, reason: error.message};
			throw error;
		}
	};
}

/** Resolves the chat and the person as the command line does, but never reads the cluster secret. */
async function selectChat({
	chat,
	cluster,
	credentials,
}: v.InferOutput<typeof connectArgument>): Promise<ClientOptions> {
	if (cluster && credentials) return {cluster, credentials};
	const config = cluster ? undefined : chooseConfig({chat}).config;
	const context = (credentials ? resolveChatForAnyKey : resolveChat)(cluster ?? readConfig(config!), {
		config,
	});
	const remembered = rememberedPath(context);
	keepFolder(context);
	return {
		cluster: remembered ? withKnownReplicas(context.cluster, remembered) : context.cluster,
		credentials: credentials ?? (await readCredentials(context)),
		onReplicas: known => rememberReplicas(context, known),
	};
}
