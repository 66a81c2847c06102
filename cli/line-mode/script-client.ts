import type {ClientOptions} from '../../source/chat/client/client-options.ts';
import {describeDeviceChanges} from '../../source/chat/client/describe-devices.ts';
import type {Session} from '../../source/chat/client/session/session.ts';
import type {SubmitResult} from '../../source/chat/client/session/session-results.ts';
import {type Addressed, nicksOf, toConversationName} from '../../source/chat/model/people/names.ts';
import type {Profile} from '../../source/chat/model/protocol/events.ts';
import {loadRoom, mainRoom, targetOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {conversationOf} from '../../source/screen/conversations.ts';
import type {ShownMessage} from '../../source/screen/line-mode/line-screen.ts';
import {type Context, nickOf} from '../cluster/context.ts';
import {exitWithoutReader, log} from '../output.ts';
import {ignoreInput} from './input-lines.ts';
import type {ScriptMessage} from './json-lines.ts';
import {LineClient} from './line-client.ts';

type ScriptOptions = Pick<
	ClientOptions,
	'credentials' | 'onConnectionStatus' | 'onRedacted' | 'withGroups'
> & {
	readonly print: (messages: readonly ShownMessage[]) => void;
	readonly onRenamed?: () => void;
};

/**
 * The client behind a pipe and `--json`, which print every message that the user can read, and send one at a
 * time.
 */
export class ScriptClient {
	readonly connection: LineClient;
	readonly session: Session;
	readonly #context: Context;
	/** The user's latest profile from before any removal of this device. */
	#profile: Profile | undefined;
	#wasOnline = false;
	/** The position of the user's last message, which must be printed before the program ends. */
	#sentPosition = 0;
	#printedPosition = 0;
	/** Resolved and replaced each time new messages are printed. */
	#nextPrint = Promise.withResolvers<void>();

	constructor(context: Context, {print, onRenamed, ...options}: ScriptOptions) {
		this.#context = context;
		this.connection = new LineClient(context, {
			...options,
			subscribeFrom: 'now',
			onProfile: profile => this.#onProfile(profile),
			onConnectionStatus: status => {
				this.#wasOnline ||= status.state === 'online';
				options.onConnectionStatus?.(status);
			},
			onMessages: messages => {
				print(this.withConversations(messages));
				this.#printedPosition = messages.at(-1)?.position ?? this.#printedPosition;
				this.#nextPrint.resolve();
				this.#nextPrint = Promise.withResolvers();
			},
		});
		this.session = this.connection.client.userSession(nickOf(context.flags, context.cluster), {
			onRenamed: (nick, takenNick) => {
				if (takenNick !== null) log(`${takenNick} is taken, so you are ${nick}`);
				// The nick that the user already had when they connected is no news.
				else if (this.#wasOnline) log(`you are now ${nick}`);
				onRenamed?.();
			},
		});
	}

	/**
	 * Connects, runs `sendInput` unless the script only reads, and waits until its messages are printed.
	 * Resolves with the exit code, or rejects as `LineClient.run` does.
	 */
	run(sendInput: () => Promise<number>): Promise<number> {
		const {connection} = this;
		const {readOnly} = this.#context.flags;
		if (readOnly) exitWithoutReader();
		const program = async () => {
			await connection.untilConnected();
			if (readOnly) return ignoreInput(process.stdin).then(forever);
			const code = await sendInput();
			await connection.withTimeout(this.#untilPrinted());
			return code;
		};
		return connection.run(program).finally(() => connection.close());
	}

	async send({text, kind, room = mainRoom}: ScriptMessage): Promise<SubmitResult> {
		const conversation = toConversationName(room);
		// Empty messages are invalid, so a topic is cleared with a single space.
		const sentText = kind?.isTopic ? text || ' ' : text;
		const result = await new Promise<SubmitResult>(resolve =>
			this.session.submitUntracked(sentText, resolve, targetOf(conversation, kind)),
		);
		// Messages sent to the load room are not echoed, so do not wait for them.
		if (result.status === 'ok' && conversation !== loadRoom) this.#sentPosition = result.position;
		return result;
	}

	/** See the function `conversationOf`. */
	conversationOf(message: Addressed): string | null {
		const ownNicks = [...(this.#profile ? nicksOf(this.#profile) : []), this.session.nick];
		return conversationOf(message, {ownNicks, renames: this.connection.client.store.renames});
	}

	/** Adds to each message its conversation, and leaves out those that are in none of the user's. */
	withConversations(messages: readonly ChatMessage[]): readonly ShownMessage[] {
		return messages.flatMap(message => {
			const room = this.conversationOf(message);
			return room === null ? [] : [{...message, room}];
		});
	}

	#onProfile(profile: Profile): void {
		if (profile.person === '') return;
		for (const line of describeDeviceChanges((this.#profile ?? profile).devices, profile.devices)) log(line);
		this.#profile = profile;
	}

	async #untilPrinted(): Promise<void> {
		while (this.#printedPosition < this.#sentPosition) await this.#nextPrint.promise;
	}
}

/** Keeps a program printing until it is ended from outside. */
export const forever = (): Promise<never> => new Promise(() => {});
