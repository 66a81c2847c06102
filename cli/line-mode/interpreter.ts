import {setTimeout as sleep} from 'node:timers/promises';
import type {Client} from '../../source/chat/client/client.ts';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {describeRespelling} from '../../source/chat/client/describe-respelling.ts';
import {readMentions} from '../../source/chat/client/mentions.ts';
import {findOriginal} from '../../source/chat/client/message-history.ts';
import {labelOf} from '../../source/chat/client/names.ts';
import type {Session} from '../../source/chat/client/session.ts';
import {describeDenial} from '../../source/chat/protocol/event-text.ts';
import {toOriginal} from '../../source/chat/state/references.ts';
import {isPrivate, mainRoom, privately, roomOf} from '../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/state/types.ts';
import {safeLine} from '../../source/common/safe-text.ts';
import {connectionTextFor} from '../../source/screen/cluster-view.ts';
import {labelFrom} from '../../source/screen/conversations.ts';
import type {LineResult, LineState} from '../../source/screen/slash-commands/command.ts';
import {monitorAdvice} from '../cluster/advice.ts';
import type {Context} from '../cluster/context.ts';
import {log} from '../output.ts';
import type {TypedLines} from './typed-lines.ts';

/** How many recent #main messages, and how many recent private messages, a person sees at startup. */
const latestMessages = 10;
const retryDelayMs = 1000;

export type InterpreterOptions = {
	readonly context: Context;
	readonly typedLines: TypedLines;
	readonly client: Client;
	readonly session: Session;
	readonly isMember: boolean;
	/** See the function `conversationOf`. */
	readonly conversationOf: (message: ChatMessage) => string | null;
	readonly print: (messages: readonly ChatMessage[]) => void;
	/** Ends line mode if --timeout expires before the promise settles. */
	readonly withTimeout: <Result>(promise: Promise<Result>) => Promise<Result>;
};

/** Interprets the lines of a person at a terminal, and reads from the log what their commands need. */
export class Interpreter {
	readonly #options: InterpreterOptions;
	readonly #client: Client;

	constructor(options: InterpreterOptions) {
		this.#options = options;
		this.#client = options.client;
	}

	/** Prints the latest #main messages, private messages and mentions, which the person may have missed. */
	async printLatest(ownNicks: readonly string[]): Promise<void> {
		const {lastPosition, read} = this.#client.store;
		try {
			const [inMain, inPrivate, mentions] = await Promise.all([
				this.#client.read({room: mainRoom, limit: latestMessages, text: ''}),
				this.#readPrivate(latestMessages + 1),
				readMentions(read, ownNicks, 0, lastPosition),
			]);
			const elsewhere = mentions.filter(each => roomOf(each) !== mainRoom);
			this.#printPrivate(inPrivate, latestMessages, [...inMain, ...elsewhere]);
		} catch (error) {
			if (!isUnanswered(error)) throw error;
			log(`cannot read the latest messages; /history ${latestMessages} tries the private ones again`);
		}
	}

	/**
	 * Prints the answer to a line, and resolves with what remains to be done for it. Waits out an outage if the line
	 * needs the log. Rejects with a ClientError if the client is closed or denied access in the meantime.
	 */
	async interpret(text: string, state: LineState): Promise<LineResult> {
		const {runLine} = await import('./line-commands.ts');
		const {context, isMember} = this.#options;
		const client = this.#client.store.getSnapshot();
		const status = [
			`chat ${safeLine(context.name)}: ${connectionTextFor(this.#client.store.connection, isMember)}`,
			this.#describeDestination(state),
			...(isMember ? [] : [`for all replicas ${monitorAdvice(context.flags)}`]),
		];
		const idLimit = 1 + Math.max(...context.cluster.replicas.map(({id}) => id));
		const result = runLine(text, idLimit, {state, client, isMember, statusText: status.join('; ')});
		for (const line of result.lines ?? []) log(line);
		if (result.history !== undefined) await this.#printHistory(result.history);
		if (result.toDelete !== undefined) log(this.#describeDeletion(await this.#lookUp(result.toDelete)));
		if (result.nick !== undefined) await this.#rename(result.nick);
		return (await this.#checkReference(result, state)) ? result : {};
	}

	async #rename(nick: string): Promise<void> {
		const {session, withTimeout} = this.#options;
		const notice = describeRespelling(this.#client.store.profile, nick);
		const failure = await withTimeout(session.rename(nick));
		if (failure?.code === 'closed') log('exited before your new nick was confirmed');
		else if (failure) log(`you are still ${session.nick}: ${failure.reason}`);
		else if (notice) log(notice);
	}

	/**
	 * Resolves with whether a line may be sent, and says why if not. A reply or an edit goes to the conversation of its
	 * original, so in a private conversation a wrong number would show the text to others.
	 */
	async #checkReference({message}: LineResult, state: LineState): Promise<boolean> {
		const reference = message?.kind?.reference;
		const isInPrivate = state.room.startsWith('@');
		if (reference?.kind !== 'reply' && !(reference?.kind === 'edit' && isInPrivate)) return true;
		const original = await this.#lookUp(reference.position);
		if (!isInPrivate) {
			if (original && isPrivate(original))
				log(`a reply to #${original.position} is private, but ${this.#describeDestination(state)}`);
			return true;
		}

		// An unknown number is refused too, because a public message may get it before this line is decided.
		const conversation = original && this.#options.conversationOf(original);
		if (conversation === this.#client.store.renames.conversationOf(state.room)) return true;
		if (conversation) {
			const label = labelFrom(original, conversation, this.#client.store.getSnapshot());
			const command = isPrivate(original) ? `/msg ${label.slice(1)}` : `/join ${label}`;
			log(`not sent: #${original.position} is in another conversation; ${command} opens it`);
		} else log(`not sent: ${describeDenial('messageUnknown')}`);
		return false;
	}

	#describeDestination({room}: LineState): string {
		const label = labelOf(room, this.#client.store.getSnapshot());
		return `the next line goes to ${room.startsWith('@') ? `${label.slice(1)}, privately` : label}`;
	}

	/** Quotes a message and names the command that deletes it, or says why the log would decline that. */
	#describeDeletion(message: ChatMessage | null): string {
		if (!message || !toOriginal(message)) return describeDenial('messageUnknown');
		if (message.text === '') return describeDenial('messageRedacted');
		const {profile} = this.#client.store;
		if (profile && profile.person !== message.author) return describeDenial('notAuthor');
		// A screen reader does not speak the mark itself.
		return `not deleted yet: /delete ${message.position}! (with the exclamation mark) deletes your message "${safeLine(message.text)}"`;
	}

	async #printHistory(count: number): Promise<void> {
		const messages = await this.#untilRead(() => this.#readPrivate(count + 1));
		if (messages.length === 0) log('you have no private messages');
		else this.#printPrivate(messages, count);
	}

	/** Prints the last `count` private messages together with `others`, and says so if that leaves some out. */
	#printPrivate(messages: readonly ChatMessage[], count: number, others: readonly ChatMessage[] = []): void {
		this.#options.print(
			[...messages.slice(-count), ...others].sort((one, other) => one.position - other.position),
		);
		if (messages.length > count)
			log(`earlier private messages are left out; /history ${5 * count} prints the last ${5 * count}`);
	}

	#readPrivate(limit: number): Promise<readonly ChatMessage[]> {
		const isShown = (message: ChatMessage) => this.#options.conversationOf(message) !== null;
		return this.#client.readMatching({room: privately, after: 0, by: -1, limit}, isShown);
	}

	/** Resolves with the message at a position, or with null if the person can read none there. */
	async #lookUp(position: number): Promise<ChatMessage | null> {
		const loaded = findOriginal(this.#client.store.getSnapshot(), position);
		if (loaded !== undefined) return loaded;
		const range = {after: position - 1, before: position + 1, limit: 1};
		const messages = await this.#untilRead(() => this.#client.read(range));
		return messages.find(each => each.position === position) ?? null;
	}

	/** Holds the current line until a read has succeeded, for at most --timeout. */
	async #untilRead(read: Read): Promise<readonly ChatMessage[]> {
		const {typedLines, withTimeout} = this.#options;
		typedLines.countCurrent(true);
		const messages = await withTimeout(repeatUntilAnswered(read));
		typedLines.countCurrent(false);
		return messages;
	}
}

type Read = () => Promise<readonly ChatMessage[]>;

async function repeatUntilAnswered(read: Read): Promise<readonly ChatMessage[]> {
	for (let attempt = 1; ; attempt++) {
		try {
			return await read();
		} catch (error) {
			if (!isUnanswered(error)) throw error;
			if (attempt === 1) log('cannot read the chat log yet; your lines are waiting');
			await sleep(retryDelayMs);
		}
	}
}

const isUnanswered = (error: unknown): boolean => error instanceof ClientError && error.code === 'unanswered';
