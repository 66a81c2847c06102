import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {pollUntil} from '../../support/wait.ts';
import {TestIrcClient} from '../irc-client.ts';
import {ClosedChat} from './closed-chat.ts';
import {
	type Addressee,
	check,
	type DeviceName,
	devices,
	GatewayModel,
	isRoom,
	type Message,
	type PersonName,
	peopleIn,
	personOfDevice,
	type RoomName,
	rooms,
} from './model.ts';

/** Something that happens to the gateway. A step that its device has no means to take does nothing. */
export type GatewayStep =
	/** Logs in under the person's `own` or `first` nick, or under somebody's current one. */
	| readonly ['login', DeviceName, 'own' | 'first' | PersonName]
	/** In an `outage`, the connection stays open and loses everything, until the device returns. */
	| readonly ['leave', DeviceName, 'quit' | 'reset' | 'outage']
	/**
	 * Misses many private messages from another device, and loses the connection at one of them in the replay.
	 */
	| readonly ['break', DeviceName, writer: DeviceName, lostIndex: number]
	| readonly ['join' | 'part', DeviceName, RoomName]
	/** A device that is not logged in writes and renames itself without the gateway. */
	| readonly ['write', DeviceName, Addressee]
	| readonly ['rename' | 'unlink' | 'revoke', DeviceName]
	| readonly ['history', DeviceName, Addressee, limit: number]
	| readonly ['restart', 'stop' | 'kill'];

type Connection = {
	readonly device: DeviceName;
	readonly client: TestIrcClient;
	readonly rooms: Set<RoomName>;
	/** Whether the lines arrive, and count as delivered. Privacy is checked in any case. */
	isReceiving: boolean;
	/** The length of the client's text that has been checked. */
	checked: number;
};

const maxNicks = 8;
/**
 * The number of messages that a device misses before a `break`: three times as many as a chunk of a replay
 * holds.
 */
export const missedMessages = 150;
const hasEcho = (device: DeviceName) => device.endsWith('phone');
/** Without message tags, as with irssi, the gateway pings rarely and relies on TCP's acknowledgements. */
const hasTags = (device: DeviceName) => device !== 'cat@laptop';
const capabilitiesOf = (device: DeviceName) =>
	`server-time ${hasTags(device) ? 'message-tags batch' : ''} ${hasEcho(device) ? 'echo-message' : ''}`;

/** Starts one replica and a gateway for the model's people. */
async function startChat(): Promise<ClosedChat> {
	const chat = await ClosedChat.start(0);
	chat.keys.set('owner@laptop', await chat.cluster.operator());
	chat.keys.set('eve@laptop', newCredentials());
	for (const nick of ['ann', 'bob', 'cat']) await chat.invite(nick);
	for (const nick of ['owner', 'ann', 'bob']) await chat.join(nick);
	for (const nick of ['owner', 'ann']) await chat.linkPhone(nick);
	await chat.restartGateway();
	return chat;
}

/** Takes steps with real IRC clients in a new chat, and shows the model all that they receive. */
export class GatewayRun {
	readonly #chat: ClosedChat;
	readonly #patienceMs: number;
	readonly #model = new GatewayModel();
	readonly #connections: Connection[] = [];
	/** The connections that are logged in. */
	readonly #online = new Map<DeviceName, Connection>();
	/** The ids under which revoked people have written again, by person and number of revocations. */
	readonly #laterIds = new Map<string, string>();
	#serial = 0;

	private constructor(chat: ClosedChat, patienceMs: number) {
		this.#chat = chat;
		this.#patienceMs = patienceMs;
	}

	/**
	 * Resolves with everything that the gateway has sent, or rejects with the first broken rule. A line that is
	 * due counts as missing after `patienceMs`.
	 */
	static async run(steps: readonly GatewayStep[], patienceMs: number): Promise<string> {
		const run = new GatewayRun(await startChat(), patienceMs);
		try {
			for (const step of steps) await run.#takeAndCheck(step);
			await run.#finish();
			return run.#connections.map(({client}) => client.text).join('');
		} finally {
			for (const {client} of run.#connections) client.socket.destroy();
			await run.#chat.close();
		}
	}

	/**
	 * Lets everybody return, and get a last message in each stream, behind any line that should not have been
	 * sent.
	 */
	async #finish(): Promise<void> {
		for (const device of devices) {
			if (!this.#online.has(device)) await this.#takeAndCheck(['login', device, 'own']);
			for (const room of rooms) await this.#takeAndCheck(['join', device, room]);
		}

		const online = [...this.#online.keys()];
		for (const device of online.slice(0, 1))
			for (const to of new Set([...rooms, ...online.map(personOfDevice)]))
				await this.#takeAndCheck(['write', device, to]);
	}

	async #takeAndCheck(step: GatewayStep): Promise<void> {
		await this.#take(step);
		for (const device of devices) if (!this.#model.hasAccess(device)) this.#online.delete(device);
		for (const {device, rooms: joined} of this.#online.values())
			for (const stream of ['private', ...joined] as const) {
				const first = () => this.#model.missing(device, stream)[0];
				await this.#until(
					() => !first(),
					() => `${device} did not receive ${first()?.text}`,
				);
			}
	}

	#take(step: GatewayStep): Promise<void> {
		switch (step[0]) {
			case 'login':
				return this.#login(step[1], step[2]);
			case 'leave':
				return this.#leave(step[1], step[2]);
			case 'break':
				return this.#breakReplay(step[1], step[2], step[3]);
			case 'join':
			case 'part':
				return this.#changeRooms(...step);
			case 'write':
				return this.#write(step[1], step[2]);
			case 'history':
				return this.#readHistory(step[1], step[2], step[3]);
			case 'rename':
				return this.#rename(step[1]);
			case 'unlink':
				return this.#unlink(step[1]);
			case 'revoke':
				return this.#revoke(personOfDevice(step[1]));
			case 'restart':
				return this.#restart(step[1]);
		}
	}

	async #login(device: DeviceName, as: 'own' | 'first' | PersonName): Promise<void> {
		await this.#leave(device, 'quit');
		for (const each of this.#connections) if (each.device === device && !each.isReceiving) this.#reset(each);
		const person = personOfDevice(device);
		const nick = as === 'first' ? person : this.#model.nickOf(as === 'own' ? person : as);
		const connection = await this.#connect(device, nick, false);
		if (!connection) return;
		this.#online.set(device, connection);
		await this.#changeRooms('join', device, '#main');
	}

	/**
	 * Tries to log in. A client that `fetchesHistory` counts as another device of the same key, and gets no
	 * replay.
	 */
	async #connect(device: DeviceName, nick: string, fetchesHistory: boolean): Promise<Connection | undefined> {
		const connection = this.#dial(device, nick, fetchesHistory);
		await connection.client.waitFor(/ (?:001|433) |^ERROR/m);
		const isWelcomed = connection.client.text.includes(' 001 ');
		this.#model.onLogin(device, nick, isWelcomed);
		return isWelcomed ? connection : undefined;
	}

	#dial(device: DeviceName, nick: string, fetchesHistory: boolean): Connection {
		const client = new TestIrcClient(this.#chat.port);
		client.socket.setNoDelay();
		const connection = {device, client, rooms: new Set<RoomName>(), isReceiving: !fetchesHistory, checked: 0};
		const [user, capabilities] = fetchesHistory
			? [`${device}2`, 'batch draft/chathistory']
			: [device, capabilitiesOf(device)];
		client.send(`CAP REQ :${capabilities}`, `PASS ${this.#chat.passwordOf(device)}`);
		client.send(`NICK ${nick}`, `USER ${user} 0 * :-`, 'CAP END');
		this.#connections.push(connection);
		return connection;
	}

	async #breakReplay(device: DeviceName, writer: DeviceName, lostIndex: number): Promise<void> {
		const model = this.#model;
		const [from, to] = [personOfDevice(writer), personOfDevice(device)];
		const isPossible =
			hasTags(device) && model.hasAccess(device) && model.hasAccess(writer) && this.#mayUseReplica(writer);
		// A second such step would make the history slow to check.
		if (!isPossible || model.messages.length >= missedMessages) return;
		await this.#takeAndCheck(['login', device, 'own']);
		await this.#leave(device, 'quit');
		const texts = Array.from({length: missedMessages}, () => model.write(from, to));
		await this.#chat.withClient(writer, client => {
			const session = client.session(model.nickOf(from));
			return Promise.all(texts.map(text => session.submit(text, targetOf(`@${model.nickOf(to)}`))));
		});

		const connection = this.#dial(device, model.nickOf(to), false);
		const {client} = connection;
		const lostText = `:${texts[lostIndex]}\r`;
		let arrivedLength: number | undefined;
		client.socket.prependListener('data', data => {
			if (!data.includes(lostText)) return;
			arrivedLength = client.text.length;
			client.answersPings = false;
		});
		await client.waitFor(new RegExp(lostText));
		// The chunk with that message is lost with the connection.
		client.socket.removeAllListeners('data');
		client.text = client.text.slice(0, arrivedLength);
		this.#reset(connection);
	}

	async #leave(device: DeviceName, how: 'quit' | 'reset' | 'outage'): Promise<void> {
		const connection = this.#online.get(device);
		if (!connection) return;
		this.#online.delete(device);
		if (how === 'quit') await this.#quit(connection);
		// This machine's kernel acknowledges data even during an outage, which would mislead the gateway.
		else if (how === 'reset' || !hasTags(device)) this.#reset(connection);
		else {
			this.#checkLines();
			connection.isReceiving = false;
			connection.client.answersPings = false;
		}
	}

	#quit({client, device}: Connection): Promise<void> {
		client.send('QUIT');
		return this.#until(
			() => client.socket.closed,
			() => `${device} could not quit`,
		);
	}

	#reset({client: {socket}}: Connection): void {
		if (socket.readyState === 'open') socket.resetAndDestroy();
	}

	async #changeRooms(command: 'join' | 'part', device: DeviceName, room: RoomName): Promise<void> {
		const connection = this.#online.get(device);
		if (!connection) return;
		if (command === 'join') connection.rooms.add(room);
		else connection.rooms.delete(room);
		await this.#ask(connection, `${command} ${room}`);
	}

	async #write(device: DeviceName, to: Addressee): Promise<void> {
		const model = this.#model;
		const person = personOfDevice(device);
		const connection = this.#online.get(device);
		// As in the TUI, the secret gives a revoked operator a new nick.
		if (this.#hasSecret(device) && model.nicks.owner.length === 0) await this.#rename(device);
		const target = model.targetOf(to);
		if (connection) {
			if (isRoom(to)) await this.#changeRooms('join', device, to);
			await this.#ask(
				connection,
				`PRIVMSG ${target} :${model.write(person, to, hasEcho(device) ? undefined : device)}`,
			);
		} else if (this.#mayUseReplica(device)) {
			const destination = targetOf(isRoom(to) ? to : `@${target.replaceAll('+', ',')}`);
			await this.#chat.withClient(device, client =>
				client.session(model.nickOf(person)).submit(model.write(person, to), destination),
			);
		}

		const last = model.messages.at(-1);
		if (!last) return;
		const stored = () => this.#chat.cluster.messages(0).at(-1);
		await this.#until(
			() => stored()?.text === last.text,
			() => `${last.text} does not end the log`,
		);
		check('login', this.#isIdOf(last, stored()!.author), `${device} wrote as another person`);
	}

	/**
	 * A person has the id of their first key. After each revocation, they have one that nobody has had before.
	 */
	#isIdOf({from, revocations}: Message, author: string): boolean {
		if (revocations === 0) return author === this.#chat.idOf(`${from}@laptop`);
		const known = this.#laterIds.get(`${from} ${revocations}`);
		if (known !== undefined) return author === known;
		const used = ['', ...devices.map(device => this.#chat.idOf(device)), ...this.#laterIds.values()];
		this.#laterIds.set(`${from} ${revocations}`, author);
		return !used.includes(author);
	}

	async #readHistory(device: DeviceName, target: Addressee, limit: number): Promise<void> {
		const model = this.#model;
		const connection = await this.#connect(device, model.nickOf(personOfDevice(device)), true);
		if (!connection) return;
		const expected = model
			.history(device, target)
			.slice(-limit)
			.map(({text}) => text);
		// A revoked person's nicks no longer lead to each other, so only privacy is checked for them.
		const isPromised = peopleIn(target).every(person => !model.revocations.has(person));
		let texts: readonly string[] = [];
		// The gateway may not have heard of the latest message or nick yet, so ask until it has.
		const isComplete = async () => {
			const answer = await this.#ask(connection, `CHATHISTORY LATEST ${model.targetOf(target)} * ${limit}`);
			texts = answer.match(/(?<=^@batch=.*)text-\d+/gm) ?? [];
			return !isPromised || `${texts}` === `${expected}`;
		};
		await this.#until(
			isComplete,
			() => `the history of ${target} for ${device} is [${texts}], not [${expected}]`,
		);
		await this.#quit(connection);
	}

	async #rename(device: DeviceName): Promise<void> {
		const person = personOfDevice(device);
		const nicks = this.#model.nicks[person];
		if (!this.#mayUseReplica(device) || nicks.length === maxNicks) return;
		const nick = `${person}${++this.#serial}`;
		const connection = this.#online.get(device);
		if (connection)
			check(
				'login',
				(await this.#ask(connection, `NICK ${nick}`)).includes(` NICK :${nick}`),
				`${device} could not become ${nick}`,
			);
		else await this.#chat.change(device, client => client.session(nick).rename(nick));
		nicks.push(nick);
	}

	async #unlink(device: DeviceName): Promise<void> {
		const person = personOfDevice(device);
		const own = devices.filter(each => personOfDevice(each) === person && this.#model.hasAccess(each));
		if (own.length < 2) return;
		const removal = {type: 'removeDevice', removed: this.#chat.idOf(device)} as const;
		await this.#chat.change(own.find(each => each !== device)!, client =>
			client.administer(removal, this.#model.nickOf(person)),
		);
		this.#model.unlink(device);
	}

	async #revoke(person: PersonName): Promise<void> {
		await this.#chat.withClient('operator', client =>
			client.administer({type: 'revoke'}, this.#model.nickOf(person)),
		);
		this.#model.revoke(person);
	}

	async #restart(how: 'stop' | 'kill'): Promise<void> {
		if (how === 'kill') {
			this.#chat.freezeGatewayFile();
			for (const connection of this.#connections) this.#reset(connection);
		}

		await this.#chat.restartGateway();
		this.#online.clear();
	}

	#hasSecret(device: DeviceName): boolean {
		return device === 'owner@laptop' && !this.#model.unlinked.has(device);
	}

	#mayUseReplica(device: DeviceName): boolean {
		return (
			this.#hasSecret(device) ||
			(this.#model.hasAccess(device) && this.#model.nicks[personOfDevice(device)].length > 0)
		);
	}

	/** Sends a command, and resolves with the lines that arrive until it has been carried out. */
	async #ask({client, device}: Connection, command: string): Promise<string> {
		const start = client.text.length;
		client.send(command, `PING ${start}`);
		await this.#until(
			() => client.text.includes(' PONG ', start),
			() => `${device} got no answer to ${command}`,
		);
		return client.text.slice(start);
	}

	async #until(isTrue: () => boolean | Promise<boolean>, violation: () => string): Promise<void> {
		const deadline = performance.now() + this.#patienceMs;
		const isDone = async () => {
			this.#checkLines();
			if (await isTrue()) return true;
			check('delivery', performance.now() < deadline, violation());
			return false;
		};
		await pollUntil(isDone, violation, 1);
	}

	#checkLines(): void {
		for (const connection of this.#connections) {
			const {checked, client, device, isReceiving} = connection;
			connection.checked = client.text.lastIndexOf('\n') + 1;
			for (const line of client.text.slice(checked, connection.checked).split('\r\n').slice(0, -1))
				if (isReceiving) this.#model.onLine(device, line);
				else this.#model.checkPrivacy(device, line);
		}
	}
}
