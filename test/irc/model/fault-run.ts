import type {Session} from '../../../source/chat/client/session/session.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {Random} from '../../../source/simulation/random.ts';
import {pollUntil} from '../../support/wait.ts';
import {ClosedChat, type NamedDevice} from './closed-chat.ts';
import {IrcUser} from './irc-user.ts';
import {findViolations} from './log-checker.ts';
import {Relay} from './relay.ts';

export const gatewayFaults = [
	'client links break',
	'replica links break',
	'a replica restarts',
	'failover to a lagging replica',
	'new keys at a lagging replica',
	'writers leave in an outage',
	'stop in an outage',
	'kill in an outage',
	'kill',
	'stop during the first login',
] as const;
export type GatewayFault = (typeof gatewayFaults)[number];

/** More people than a replica serves on one connection unless it knows that connection to be a gateway's. */
const nicks = ['ann', 'bob', 'cat', 'dan', 'eve', 'fay', 'gus', 'hal', 'ivy', 'joe', 'kim', 'lee'];
const replicas = [0, 1, 2];
/** The pace of the users, each of whom takes one step per round. */
const roundMs = 50;

/**
 * Injects faults into three replicas, an invited gateway and the links on both of its sides, while people
 * chat. The seed determines their choices, but not the timing, so a failure comes with its history.
 */
export class FaultRun {
	readonly #chat: ClosedChat;
	readonly #random: Random;
	readonly #users: IrcUser[] = [];
	/** The gateway's links to the replicas. */
	readonly #links: Relay[] = [];
	readonly #history: string[] = [];
	/** A member who writes without the gateway. */
	#zoe!: Session;
	#rounds = 0;

	private constructor(chat: ClosedChat, seed: number) {
		this.#chat = chat;
		this.#random = new Random(seed);
	}

	/** Rejects with the broken promises, if there are any, and the history. */
	static async run(seed: number, faults: readonly GatewayFault[]): Promise<void> {
		const run = new FaultRun(await ClosedChat.start(1), seed);
		let timer: NodeJS.Timeout | undefined;
		try {
			await run.#start();
			timer = setInterval(() => run.#playRound(), roundMs);
			for (const fault of faults) {
				run.#record(`FAULT: ${fault}`);
				await run.#inject(fault);
				await run.#heal();
			}

			clearInterval(timer);
			await run.#check();
		} catch (error) {
			throw new Error(`${error}\nafter this history:\n${run.#history.join('\n')}`, {cause: error});
		} finally {
			clearInterval(timer);
			await run.#chat.close();
		}
	}

	async #start(): Promise<void> {
		const chat = this.#chat;
		await Promise.all([...nicks, 'zoe'].map(nick => chat.invite(nick).then(() => chat.join(nick))));
		await chat.invite('owner', 'gateway');
		// Replica 2 misses the admission of the gateway, until the first fault has passed.
		await chat.cluster.untilCaughtUp();
		await chat.cluster.stop(2);
		await chat.join('owner');
		this.#zoe = chat.cluster.connect({credentials: chat.keys.get('zoe@laptop')!}).session('zoe');
		for (const {port} of chat.cluster.config.replicas) this.#links.push(await Relay.start(() => port));
		await this.#restartGateway('stop');
		for (const nick of nicks) await this.#addUser(`${nick}@laptop`);
		await this.#untilAllOnline();
	}

	async #addUser(device: NamedDevice): Promise<void> {
		const link = await Relay.start(() => this.#chat.port);
		link.delayMs = this.#random.pick([0, 10, 60]);
		this.#users.push(
			new IrcUser({
				device,
				link,
				password: this.#chat.passwordOf(device),
				random: new Random(this.#random.below(2 ** 32)),
				addressees: nicks.flatMap(nick => [nick, '#main']),
				record: event => this.#record(`${device} ${event}`),
			}),
		);
	}

	#playRound(): void {
		for (const user of this.#users) user.act();
		const text = `text-zoe-${++this.#rounds}.`;
		if (this.#zoe.hasPendingMessage) return;
		const nick = nicks[this.#rounds % nicks.length];
		if (this.#rounds % 5 === 0) void this.#zoe.submit(`@${nick} ${text}`, targetOf('#ops'));
		else void this.#zoe.submit(text, targetOf(`@${nick}`));
	}

	async #inject(fault: GatewayFault): Promise<void> {
		switch (fault) {
			case 'client links break':
				return this.#breakLinks(this.#users.map(({link}) => link));
			case 'replica links break':
				return this.#breakLinks(this.#links);
			case 'a replica restarts':
				await this.#chat.cluster.stop(this.#random.pick(replicas));
				return this.#untilRounds(20);
			case 'failover to a lagging replica':
				return this.#moveToLaggingReplica([]);
			case 'new keys at a lagging replica':
				return this.#moveToLaggingReplica(
					nicks.filter(nick => !this.#chat.keys.has(`${nick}@phone`)).slice(0, 3),
				);
			case 'writers leave in an outage':
				return this.#writeInOutage(50);
			case 'stop in an outage':
			case 'kill in an outage':
				await this.#writeInOutage(10);
				await this.#restartGateway(fault === 'stop in an outage' ? 'stop' : 'kill');
				return this.#untilRounds(10);
			case 'kill':
				return this.#restartGateway('kill');
			case 'stop during the first login':
				return this.#interruptFirstLogin();
		}
	}

	async #breakLinks(links: readonly Relay[]): Promise<void> {
		for (const link of links) link.silence();
		await this.#untilRounds(10);
		for (const link of links) link.break();
	}

	/**
	 * Leaves the gateway only replica 2, which has missed some messages and the linking of these people's
	 * phones.
	 */
	async #moveToLaggingReplica(linking: readonly string[]): Promise<void> {
		const {cluster} = this.#chat;
		await cluster.stop(2);
		await this.#untilProgress();
		await Promise.all(linking.map(nick => this.#chat.linkPhone(nick)));
		for (const id of [0, 1]) this.#links[id]!.isDown = true;
		await Promise.all([cluster.stop(0), cluster.stop(1)]);
		await cluster.start(2);
		// A gateway that has only just started cannot tell that the replica is behind.
		if (linking.length > 0) await this.#restartGateway('stop');
		for (const nick of linking) await this.#addUser(`${nick}@phone`);
		await this.#untilRounds(20);
		await cluster.start(1);
		await this.#untilProgress();
	}

	/** Cuts the gateway off. Some users write, and leave in different ways after this many rounds. */
	async #writeInOutage(rounds: number): Promise<void> {
		for (const link of this.#links) {
			link.isDown = true;
			link.break();
		}

		const ways = ['reset', 'end', 'quit', 'vanish'] as const;
		const writers = this.#users.filter(user => user.isOnline).slice(0, ways.length);
		for (const user of writers.slice(0, 2)) user.paste();
		for (const user of writers.slice(2)) user.write(1);
		await this.#untilRounds(rounds);
		for (const [index, user] of writers.entries()) if (user.isOnline) user.leave(ways[index]!);
		await this.#untilRounds(3);
	}

	/** Restarts the gateway, and stops it again while it waits for the first answer to a read. */
	async #interruptFirstLogin(): Promise<void> {
		await this.#untilProgress();
		await this.#restartGateway('stop');
		let isReading = false;
		for (const link of this.#links)
			link.onReply = text => {
				if (isReading || !text.includes('["read"')) return;
				isReading = true;
				link.silence();
			};
		await pollUntil(() => isReading, 'the gateway to check its devices file');
		await this.#restartGateway('stop');
	}

	async #restartGateway(how: 'stop' | 'kill'): Promise<void> {
		this.#record(`the gateway restarts: ${how}`);
		if (how === 'kill') {
			this.#chat.freezeGatewayFile();
			for (const link of [...this.#links, ...this.#users.map(user => user.link)]) link.break();
		}

		const {config} = this.#chat.cluster;
		const relayed = config.replicas.map(replica => ({...replica, port: this.#links[replica.id]!.port}));
		await this.#chat.restartGateway({
			cluster: {...config, replicas: relayed},
			log: line => this.#record(`gateway: ${line}`),
		});
	}

	async #heal(): Promise<void> {
		this.#record('healed');
		const {cluster} = this.#chat;
		for (const id of replicas) if (!cluster.servers.has(id)) await cluster.start(id);
		for (const link of this.#links) {
			link.isDown = false;
			link.delayMs = this.#random.pick([0, 5, 30]);
		}

		await this.#untilProgress();
	}

	/** Lets everybody return and receive last messages, behind which nothing can still be on its way. */
	async #check(): Promise<void> {
		await this.#untilAllOnline();
		for (const nick of nicks) await this.#zoe.submit(`last for ${nick}`, targetOf(`@${nick}`));
		await this.#zoe.submit('last for all');
		await this.#chat.cluster.untilCaughtUp();
		let violations: readonly string[] = [];
		// Lines of writers who have left may still be queued, so a missing one counts only once the wait has
		// failed.
		const isCorrect = () => {
			const log = this.#chat.cluster.messages(0);
			violations = this.#users.flatMap(user => findViolations(user, log, user.device.endsWith('@laptop')));
			return violations.length === 0;
		};
		await pollUntil(isCorrect, () => `no violations, but\n${violations.join('\n')}`, 500);
	}

	#untilAllOnline(): Promise<void> {
		const absent = () => this.#users.filter(user => !user.isOnline);
		const areOnline = () => {
			for (const user of absent()) if (!user.isConnected) user.logIn();
			return absent().length === 0;
		};
		return pollUntil(areOnline, () => `the login of ${absent().map(({device}) => device)}`, roundMs);
	}

	#untilRounds(count: number): Promise<void> {
		const end = this.#rounds + count;
		return pollUntil(() => this.#rounds >= end, `${count} rounds`);
	}

	/** Waits until some new messages have gone through the gateway. */
	#untilProgress(): Promise<void> {
		const since = Date.now();
		const hasProgressed = () => {
			const log = this.#chat.cluster.chatLog(1);
			const lines = this.#users.flatMap(({typed}) => typed);
			return lines.filter(({at, text}) => at > since && log.includes(text)).length >= nicks.length;
		};
		return pollUntil(hasProgressed, 'new messages from the gateway', roundMs);
	}

	#record(event: string): void {
		this.#history.push(`${new Date().toISOString().slice(11, 23)} ${event}`);
	}
}
