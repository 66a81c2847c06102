import type {Random} from '../../../source/simulation/random.ts';
import {TestIrcClient} from '../irc-client.ts';
import type {NamedDevice} from './closed-chat.ts';
import {type Relay, reset} from './relay.ts';

/**
 * A message that a user has typed. `visit` is the index of its connection, and `at` is in Unix milliseconds.
 */
export type TypedLine = {readonly text: string; readonly visit: number; readonly at: number};

type IrcUserOptions = {
	readonly device: NamedDevice;
	readonly password: string;
	readonly link: Relay;
	readonly random: Random;
	/** The rooms and nicks to which the user writes. */
	readonly addressees: readonly string[];
	readonly record: (event: string) => void;
};

/** More lines than the gateway submits at once. */
const pastedLines = 25;

/** A person at one device, who never waits for anybody else, and keeps all that they type and receive. */
export class IrcUser {
	readonly device: NamedDevice;
	readonly nick: string;
	readonly link: Relay;
	readonly hasEcho: boolean;
	readonly visits: TestIrcClient[] = [];
	readonly typed: TypedLine[] = [];
	/** Everything that the gateway has sent, including what the link has lost. */
	sentText = '';
	readonly #options: IrcUserOptions;
	#hasQuit = false;

	constructor(options: IrcUserOptions) {
		this.#options = options;
		this.device = options.device;
		this.nick = options.device.split('@')[0]!;
		this.link = options.link;
		this.hasEcho = options.random.chance(0.5);
		this.link.onReply = text => {
			this.sentText += text;
		};
	}

	get #client(): TestIrcClient {
		return this.visits.at(-1)!;
	}

	get isConnected(): boolean {
		return this.visits.length > 0 && !this.#client.socket.destroyed;
	}

	/** Whether the user is in #main, as far as their client knows. */
	get isOnline(): boolean {
		return this.isConnected && !this.#hasQuit && this.#client.text.includes(' 366 ');
	}

	/** Takes one random step. */
	act(): void {
		const {random} = this.#options;
		if (!this.isConnected) {
			if (random.chance(0.3)) this.logIn();
			else if (random.chance(0.05)) this.runScript();
		} else if (this.isOnline) {
			if (random.chance(0.15)) this.write(1);
			else if (random.chance(0.003)) this.paste();
			else if (random.chance(0.04)) this.leave(random.pick(['quit', 'end', 'reset', 'vanish']));
		}
	}

	logIn(): void {
		this.#options.record('logs in');
		this.#hasQuit = false;
		this.visits.push(new TestIrcClient(this.link.port));
		this.#client.socket.setNoDelay().on('data', text => {
			if (text.includes(':paxos.chat 433 ')) this.leave('end');
		});
		this.#client.send(
			`CAP REQ :server-time message-tags batch ${this.hasEcho ? 'echo-message' : ''}`,
			`PASS ${this.#options.password}`,
			`NICK ${this.nick}`,
			`USER ${this.device} 0 * :-`,
			'CAP END',
			'JOIN #main',
		);
	}

	/** Logs in, writes and ends its side of the connection at once, as `printf | socat` does. */
	runScript(): void {
		this.logIn();
		this.write(2);
		this.leave('end');
	}

	paste(): void {
		this.write(pastedLines);
	}

	write(count: number): void {
		const {addressees, random, record} = this.#options;
		const to = random.pick(addressees);
		const prefix = `text-${this.device.replace('@', '-')}`;
		const texts = Array.from({length: count}, (_, index) => `${prefix}-${this.typed.length + index}.`);
		record(`writes ${count} to ${to}, from ${texts[0]}`);
		this.typed.push(...texts.map(text => ({text, visit: this.visits.length - 1, at: Date.now()})));
		this.#client.send(...texts.map(text => `PRIVMSG ${to} :${text}`));
	}

	/**
	 * After `quit` and `end`, the client reads until the gateway closes. Of `vanish`, the gateway notices
	 * nothing.
	 */
	leave(how: 'quit' | 'end' | 'reset' | 'vanish'): void {
		this.#options.record(`leaves: ${how}`);
		this.#hasQuit = true;
		if (how === 'vanish') this.link.silence();
		if (how === 'quit') this.#client.send('QUIT');
		else if (how === 'end') this.#client.socket.end();
		else reset(this.#client.socket);
	}
}
