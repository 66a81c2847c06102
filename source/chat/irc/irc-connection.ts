import {isUtf8} from 'node:buffer';
import type {Socket} from 'node:net';
import type {AccessLog} from '../../common/access-log.ts';
import {safeLine} from '../../common/safe-text.ts';
import type {OpenFailure} from '../client/session.ts';
import type {Presence} from '../protocol/events.ts';
import {validateNick} from '../protocol/nick-validation.ts';
import {maxRealNameLength, userNamePattern} from '../protocol/presence-codec.ts';
import type {DeliveryReceipts} from './delivery-receipts.ts';
import {type IrcLine, parseLine} from './line.ts';
import {capabilities, maskOf, maxLineBytes, serverName, type TagOptions} from './messages.ts';
import {Pings} from './pings.ts';

/** What a connection needs from the gateway. */
export type IrcHost = {
	readonly accessLog: AccessLog;
	/** Lines that are read of each client, after a burst of ten seconds. Whoever sends more would delay the others. */
	readonly linesPerSecond: number;
	/** Clients need a password: the gateway can be reached from other machines. */
	readonly needsPassword: boolean;
	/** How long output is gathered, because one write to each of very many connections costs too much. */
	readonly outputDelayMs: number;
	/** How often clients that answer at once confirm new messages. */
	readonly pingIntervalMs: number;
	/** Whether a password says who somebody is. */
	isPassword(password: string): boolean;
	/** The log decides whether the nick is free. Also for another nick later. */
	open(connection: IrcConnection, nick: string): Promise<OpenFailure | undefined>;
	readonly receipts: DeliveryReceipts;
	/** Returns what to do when the client has received everything that was sent before. */
	onPing(connection: IrcConnection): () => void;
	/** The first line of a registered client, and all others. */
	onRegistered(connection: IrcConnection): void;
	onCommand(connection: IrcConnection, line: IrcLine): void;
	onRenamed(connection: IrcConnection, from: string): void;
	/** Called again when the connection has ended. */
	onClosed(connection: IrcConnection, reason?: string): void;
};

/** Of those that clients may send (IRCv3 message-tags). */
const maxTagBytes = 4096;
const maxInputBytes = maxTagBytes + maxLineBytes;
/** Unsent output of a client that does not read. */
const maxOutputBytes = 4_194_304;
/** Messages that may wait for their results, and output that may wait to be sent. Then nothing more is read. */
const maxPending = 20;
const maxUnreadBytes = 65_536;
/** Others have a turn after so many lines. */
const linesPerTurn = 20;
const burstMs = 10_000;
/** A longer answer counts as several lines. */
const answerBytes = 1000;
const closeTimeoutMs = 5000;
const maxPongDelayMs = 5000;
export const registrationMs = 30_000;

/** One connection of an IRC client: reads its lines, and registers it (RFC 2812, section 3.1). */
export class IrcConnection {
	nick: string | null = null;
	password: string | null = null;
	/** What the client says about its user. */
	names: Pick<Presence, 'userName' | 'realName'> = {};
	/** The rooms that it has joined. */
	readonly rooms = new Set<string>();
	readonly enabled = new Set<string>();
	readonly socket: Socket;
	readonly #host: IrcHost;
	#input: Buffer = Buffer.alloc(0);
	#output: Buffer[] = [];
	#outputBytes = 0;
	/** What comes after the end is ignored. */
	#isClosed = false;
	/** Lines wait in the input. */
	#isPaused = false;
	/** The rest of a line that is too long is skipped. */
	#isSkipping = false;
	#wantedNick: string | null = null;
	#hasUser = false;
	#isNegotiating = false;
	/** What has arrived of a SASL login in base64; null if none has begun. */
	#login: string | null = null;
	#isOpening = false;
	/** When it may send a whole burst again. */
	#restedAt = 0;
	#pending = 0;
	#pongs = '';
	/** The name that its user gives this device, as in `alice@phone`. */
	deviceName: string | null = null;
	readonly pings: Pings;
	/** The client has closed it. If something was unread, the system of the client would have reset the connection. */
	hasEnded = false;
	/** Called once when the client has read what was sent, or has gone. */
	#onDrained: Array<() => void> = [];

	constructor(socket: Socket, host: IrcHost) {
		this.socket = socket;
		this.#host = host;
		const {enabled} = this;
		this.pings = new Pings({
			// irssi and HexChat delay the lines of their users after a few answers. They know no tags.
			get isQuick() {
				return enabled.size === 0 || enabled.has('message-tags');
			},
			quickIntervalMs: () => host.pingIntervalMs,
			send: token => this.write(`PING :${token}\r\n`),
			onPing: () => host.onPing(this),
			awaitReceipt: () => host.receipts.wait(this, () => host.onPing(this)()),
		});
		socket.setNoDelay(true);
		socket.setTimeout(registrationMs);
		socket.on('timeout', () => {
			this.close('no registration in time');
			socket.destroySoon();
		});
		socket.on('data', data => this.#onData(data));
		socket.on('drain', () => {
			this.#checkDrained();
			this.#readOn();
		});
		socket.on('error', () => socket.destroy());
		socket.on('end', () => {
			this.hasEnded = true;
		});
		socket.on('close', () => {
			// Lines of a client that has gone may still wait here.
			this.#isClosed = true;
			this.#checkDrained();
			this.pings.onClosed();
			host.onClosed(this);
		});
	}

	get isRegistered(): boolean {
		return this.nick !== null;
	}

	get isClosed(): boolean {
		return this.#isClosed;
	}

	get tags(): TagOptions {
		return {hasTime: this.enabled.has('server-time'), hasIds: this.enabled.has('message-tags')};
	}

	/** Sends whole lines, a little later. Very many connections can share a buffer. */
	write(lines: string | Buffer): void {
		if (lines.length === 0 || this.#isClosed) return;
		if (this.#output.length === 0) {
			const delayMs = this.#host.outputDelayMs;
			if (delayMs === 0) setImmediate(() => this.#flush());
			else setTimeout(() => this.#flush(), delayMs);
		}

		const bytes = typeof lines === 'string' ? Buffer.from(lines) : lines;
		this.#output.push(bytes);
		this.#outputBytes += bytes.length;
	}

	/** Sends messages of the chat. The client is asked later whether it has received them. */
	deliver(lines: string | Buffer): void {
		if (lines.length > 0) this.pings.onMessages();
		this.write(lines);
	}

	/** Output that the client has not read, as far as this process knows. */
	get unreadBytes(): number {
		return this.#outputBytes + this.socket.writableLength;
	}

	/** Resolves when the client has read most of what was sent, or has gone. */
	drained(): Promise<void> {
		return new Promise(resolve => {
			this.#onDrained.push(resolve);
			this.#checkDrained();
		});
	}

	#checkDrained(): void {
		if (this.#onDrained.length === 0 || (this.unreadBytes > maxUnreadBytes && !this.#isClosed)) return;
		for (const resolve of this.#onDrained.splice(0)) resolve();
	}

	/** A line from the server. */
	send(line: string): void {
		this.write(`:${serverName} ${line}\r\n`);
	}

	reply(code: string, text: string): void {
		this.send(`${code} ${this.nick ?? '*'} ${text}`);
	}

	notify(text: string): void {
		this.send(`NOTICE ${this.nick ?? '*'} :${text}`);
	}

	close(reason: string): void {
		if (this.#isClosed) return;
		this.write(`ERROR :${reason}\r\n`);
		this.#isClosed = true;
		this.#flush();
		this.socket.end();
		this.socket.resume();
		setTimeout(() => this.socket.destroy(), closeTimeoutMs).unref();
	}

	/** Closes the connection for a reason that the operator should know. */
	refuse(reason: string): void {
		if (this.#isClosed) return;
		this.#host.accessLog.refuse(this.socket.remoteAddress ?? '', reason);
		this.close(reason);
	}

	/** A message waits for its result. */
	beginMessage(): void {
		this.#pending++;
	}

	endMessage(): void {
		this.#pending--;
		if (this.#pending === 0) this.#sendPongs();
		this.#readOn();
	}

	/** Clients expect that what they sent before a ping is done. They also close a connection that does not answer. */
	#onPing(token: string): void {
		this.#pongs += `:${serverName} PONG ${serverName} :${token}\r\n`;
		if (this.#pending === 0) this.#sendPongs();
		else setTimeout(() => this.#sendPongs(), maxPongDelayMs).unref();
	}

	#sendPongs(): void {
		this.write(this.#pongs);
		this.#pongs = '';
	}

	#flush(): void {
		const output = this.#output;
		this.#output = [];
		this.#outputBytes = 0;
		if (this.socket.destroyed) return;
		this.socket.cork();
		for (const lines of output) this.socket.write(lines);
		this.socket.uncork();
		if (this.socket.writableLength > maxOutputBytes) this.socket.destroy();
		this.#checkDrained();
		this.#readOn();
	}

	/** To be called at intervals. */
	tick(): void {
		// What the client says waits here.
		if (this.#isPaused) this.pings.onHeard();
		this.pings.tick();
	}

	#onData(data: Buffer): void {
		if (this.#isClosed) return;
		this.pings.onHeard();
		this.#input = this.#input.length === 0 ? data : Buffer.concat([this.#input, data]);
		this.#readLines();
	}

	/** Many clients join at once. They are registered as soon as the log has decided about the nick. */
	get #isBusy(): boolean {
		return this.#isOpening || this.#pending >= maxPending || this.unreadBytes > maxUnreadBytes;
	}

	/** How long it has to wait after too many lines. */
	get #waitMs(): number {
		return this.#restedAt - performance.now() - burstMs;
	}

	/** Reads what has waited, if nothing else is in the way. */
	#readOn(): void {
		if (!this.#isPaused || this.#isBusy || this.#isClosed || this.#waitMs > 0) return;
		this.#isPaused = false;
		this.socket.resume();
		this.#readLines();
	}

	#readLines(): void {
		let count = 0;
		for (let end = this.#input.indexOf(10); end !== -1; end = this.#input.indexOf(10)) {
			if (this.#isClosed) return;
			const waitMs = this.#waitMs;
			if (this.#isBusy || waitMs > 0 || count++ === linesPerTurn) {
				this.#isPaused = true;
				this.socket.pause();
				if (waitMs > 0) setTimeout(() => this.#readOn(), waitMs + 1000).unref();
				else setImmediate(() => this.#readOn());
				return;
			}

			const line = this.#input.subarray(0, end);
			this.#input = this.#input.subarray(end + 1);
			const before = this.#outputBytes;
			if (this.#isSkipping || line.length > maxInputBytes) this.reply('417', ':the line is too long');
			else this.#onLine(line);
			this.#isSkipping = false;
			const lines = 1 + (this.#outputBytes - before) / answerBytes;
			this.#restedAt =
				Math.max(this.#restedAt, performance.now()) + (lines * 1000) / this.#host.linesPerSecond;
		}

		if (this.#input.length <= maxInputBytes) return;
		this.#isSkipping = true;
		this.#input = Buffer.alloc(0);
	}

	#onLine(bytes: Buffer): void {
		const tagBytes = bytes[0] === 64 ? bytes.indexOf(32) + 1 : 0;
		if (tagBytes > maxTagBytes || bytes.length - tagBytes >= maxLineBytes) {
			this.reply('417', ':the line is too long');
			return;
		}

		const text = bytes.toString('utf8').replace(/[\r\0]/g, '');
		const line = parseLine(text);
		if (!line) return;
		const {command, parameters} = line;
		if (!isUtf8(bytes)) {
			this.send(`FAIL ${command} INVALID_UTF8 :this server takes UTF-8 only`);
			return;
		}

		const handler = this.#handlers[command];
		if (handler) handler(parameters);
		else if (this.isRegistered) this.#host.onCommand(this, line);
		else this.reply('451', ':register first');
	}

	readonly #handlers: Readonly<Record<string, (parameters: readonly string[]) => void>> = {
		// A browser can be made to send a page's text to a port of its machine.
		POST: () => this.refuse('this is no web server'),
		CAP: parameters => this.#onCapability(parameters),
		AUTHENTICATE: ([text = '']) => this.#onAuthenticate(text),
		PASS: ([password]) => {
			if (this.isRegistered) this.reply('462', ':you are registered already');
			else if (password === undefined) this.reply('461', 'PASS :not enough parameters');
			else {
				// Some clients send the name of the user first.
				const end = password.lastIndexOf(':');
				this.#setDevice(password.slice(0, Math.max(0, end)));
				this.password = password.slice(end + 1);
			}
		},
		NICK: ([nick]) => this.#onNick(nick),
		USER: parameters => {
			if (this.isRegistered) this.reply('462', ':you are registered already');
			else if (parameters.length < 4 || parameters[3] === '')
				this.reply('461', 'USER :not enough parameters');
			else {
				const [user = '', , , realName = ''] = parameters;
				const userName = this.#setDevice(user);
				this.names = {
					...(userNamePattern.test(userName) && {userName}),
					realName: realName.slice(0, maxRealNameLength),
				};
				this.#hasUser = true;
				void this.#register();
			}
		},
		PING: ([token]) => {
			if (token === undefined) this.reply('409', ':no origin');
			else this.#onPing(token);
		},
		PONG: parameters => this.pings.onPong(parameters.at(-1)),
		QUIT: ([reason = 'left']) => {
			this.#host.onClosed(this, safeLine(reason));
			this.close('bye');
		},
	};

	/** Takes the device from a name like `alice@phone`, as soju and Ergo do, and returns the name of the user. */
	#setDevice(name: string): string {
		const [, user = name, device] = /^([^@]*)@([\w.-]{1,32})$/.exec(name) ?? [];
		if (device !== undefined) this.deviceName = device.toLowerCase();
		return user;
	}

	/** IRCv3 capability negotiation. */
	#onCapability([subcommand = '', ...rest]: readonly string[]): void {
		const wanted = rest.at(-1)?.split(' ').filter(Boolean) ?? [];
		const answer = (kind: string, names: Iterable<string>) =>
			this.send(`CAP ${this.nick ?? '*'} ${kind} :${[...names].join(' ')}`);
		switch (subcommand.toUpperCase()) {
			case 'LS':
				this.#isNegotiating = !this.isRegistered;
				// Since version 302 of the negotiation, capabilities have values.
				answer(
					'LS',
					Number(rest[0]) >= 302
						? capabilities.map(name => (name === 'sasl' ? 'sasl=PLAIN' : name))
						: capabilities,
				);
				break;
			case 'LIST':
				answer('LIST', this.enabled);
				break;
			case 'REQ': {
				this.#isNegotiating = !this.isRegistered;
				const isKnown = wanted.every(name => capabilities.some(known => known === name.replace(/^-/, '')));
				if (isKnown)
					for (const name of wanted)
						if (name.startsWith('-')) this.enabled.delete(name.slice(1));
						else this.enabled.add(name);
				answer(isKnown ? 'ACK' : 'NAK', wanted);
				break;
			}
			case 'END':
				this.#isNegotiating = false;
				void this.#register();
				break;
			default:
				this.reply('410', `${subcommand} :invalid CAP command`);
		}
	}

	/** SASL PLAIN (RFC 4616): the password is the word of an identity, or an invitation. */
	#onAuthenticate(text: string): void {
		const received = this.#login;
		this.#login = null;
		if (this.isRegistered || this.password !== null) this.reply('907', ':you are logged in already');
		else if (text === '*') this.reply('906', ':login was aborted');
		else if (received === null) {
			if (text.toUpperCase() === 'PLAIN') {
				this.#login = '';
				this.write('AUTHENTICATE +\r\n');
			} else {
				this.reply('908', 'PLAIN :are the available mechanisms');
				this.reply('904', ':this mechanism is unknown');
			}
		} else if (text.length > saslPartLength || received.length > maxLoginLength)
			this.reply('905', ':the line is too long');
		// An invitation is longer than one part. A shorter part, or `+`, ends the login.
		else if (text.length === saslPartLength) this.#login = received + text;
		else {
			const login = text === '+' ? received : received + text;
			const [, user = '', password = ''] = Buffer.from(login, 'base64').toString().split('\0');
			if (this.#host.isPassword(password)) {
				this.password = password;
				this.#setDevice(user);
				this.reply('900', `${maskOf(user || '*')} ${user || '*'} :you are logged in`);
				this.reply('903', ':login succeeded');
			} else {
				this.#host.accessLog.refuse(this.socket.remoteAddress ?? '', 'wrong password');
				this.reply('904', `:${wrongPassword}`);
			}
		}
	}

	#onNick(nick = ''): void {
		if (nick === '') this.reply('431', ':no nick given');
		else if (validateNick(nick)) this.reply('432', `${nick} :${validateNick(nick)}`);
		else if (!this.isRegistered) {
			this.#wantedNick = nick;
			void this.#register();
		} else if (nick !== this.nick) void this.#open(nick);
	}

	async #register(): Promise<void> {
		const nick = this.#wantedNick;
		if (nick === null || !this.#hasUser || this.#isNegotiating || this.isRegistered || this.#isOpening)
			return;
		if (this.password === null ? this.#host.needsPassword : !this.#host.isPassword(this.password)) {
			this.reply('464', `:${wrongPassword}`);
			this.refuse('wrong password');
			return;
		}

		await this.#open(nick);
	}

	async #open(nick: string): Promise<void> {
		const from = this.nick;
		this.#isOpening = true;
		const failure = await this.#host.open(this, nick);
		this.#isOpening = false;
		if (this.#isClosed) return;
		if (!failure) {
			this.nick = nick;
			this.socket.setTimeout(0);
			if (from === null) this.#host.onRegistered(this);
			else this.#host.onRenamed(this, from);
		} else if (failure.denial === 'nameTaken') {
			this.#wantedNick = null;
			this.reply('433', `${nick} :this nick, or one that looks like it, belongs to somebody else`);
		} else if (from === null) this.refuse(failure.reason);
		else this.notify(failure.reason);
		this.#readOn();
	}
}

const saslPartLength = 400;
const maxLoginLength = 16_384;
const wrongPassword =
	'the password is the line in ~/.local/share/paxos-chat/identity, or the one that `paxos-chat invite` prints for IRC clients';
