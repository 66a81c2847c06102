import {maxMentions} from '../chat/client/reading/mentions.ts';
import {roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {isMentionOf} from '../chat/model/text/addressing.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {UserError} from '../common/errors.ts';
import type {History} from './history.ts';
import type {IrcConnection} from './irc-connection.ts';
import {excerptOf, ircText} from './line.ts';

/** How much of a message is quoted in the notice about a mention. */
const maxExcerptBytes = 300;

export type MentionsHost = {
	readonly history: History;
	/** Returns a client's nick, and the other nicks of its person. */
	nicksOf(connection: IrcConnection): readonly string[];
};

/** Tells one IRC client about the messages that address its user in rooms that it is not in. */
export class MentionNotices {
	readonly #host: MentionsHost;
	readonly #connection: IrcConnection;
	/** The latest mentions that wait for the client to read its output. */
	#waiting: ChatMessage[] = [];
	#hasSentMissed = false;

	constructor(host: MentionsHost, connection: IrcConnection) {
		this.#host = host;
		this.#connection = connection;
	}

	/** Whether the client has been sent the mentions up to the gateway's latest message. */
	get isCurrent(): boolean {
		return this.#hasSentMissed && this.#waiting.length === 0;
	}

	/** Sends the latest mentions after a position, except those that the replay of `replayedRooms` shows. */
	async sendMissed(after: number, replayedRooms: readonly string[]): Promise<void> {
		const isWanted = (message: ChatMessage) =>
			message.position <= after || !replayedRooms.includes(roomOf(message));
		try {
			this.#send(await this.#host.history.mentions(this.#nicks, after, isWanted));
			this.#hasSentMissed = true;
		} catch (error) {
			if (!(error instanceof UserError)) throw error;
			this.#connection.notify('earlier mentions could not be read: reconnect to get them');
		}
	}

	/** Handles a new public message or edit. */
	onMessage(message: ChatMessage): void {
		const connection = this.#connection;
		if (connection.rooms.has(roomOf(message)) || !isMentionOf(message, this.#nicks)) return;
		if (connection.isDrained) {
			this.#send([message]);
			return;
		}

		if (this.#waiting.length === 0) void connection.drained().then(() => this.#send(this.#waiting.splice(0)));
		this.#waiting = [...this.#waiting, message].slice(-maxMentions);
	}

	get #nicks(): readonly string[] {
		return this.#host.nicksOf(this.#connection);
	}

	#send(messages: readonly ChatMessage[]): void {
		for (const message of messages) {
			const excerpt = excerptOf(ircText(message.text), maxExcerptBytes);
			const room = ircText(roomOf(message));
			this.#connection.deliverNotice(`${safeNick(message.nick)} mentioned you in ${room}: ${excerpt}`);
		}
	}
}
