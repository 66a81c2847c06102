import type {ApplyResult} from '../../../source/chat/model/state/replicated-state.ts';
import {loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ChatValue} from '../../../source/chat/model/state/types.ts';
import type {EndpointLimits} from '../../../source/chat/server/endpoint/limits.ts';
import type {ReplicaId, Slot} from '../../../source/consensus/index.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import type {Random} from '../../../source/simulation/random.ts';
import type {BareMajorityMoment} from '../bare-majority.ts';
import {requireBareMajority} from '../chat-majority.ts';
import {requireErased} from '../checkers/erased-texts.ts';
import {FaultInjector, heal} from '../faults/fault-injector.ts';
import {type FaultProfile, noFaults} from '../faults/fault-kinds.ts';
import {Simulation, type SimulationOptions} from '../simulation.ts';
import {activities, randomRead} from './activities.ts';
import {Community} from './community.ts';
import {bringTooManyPeople, excesses} from './excesses.ts';
import {checkRestore} from './restore-check.ts';
import {evictsSessions, type Terminal} from './terminal.ts';
import {demand, type Entry, isFor, isInGroup, isTopic, peopleOf} from './transcript.ts';

/** Faults that mostly leave a majority at work, so that clients meet replicas which have fallen behind. */
const faults: FaultProfile = {
	...noFaults,
	loss: 0.02,
	duplicate: 0.02,
	late: 0.02,
	suddenFaults: {
		crash: 0.0003,
		blackout: 0.00003,
		pause: 0.0002,
		'slow disk': 0.0001,
		'slow link': 0.0002,
		'inbound cut': 0.0003,
		cut: 0.0002,
		reconnect: 0.0005,
	},
};

const activityCount = 200;
/** The number of activities after which a flood begins. */
const floodStart = 150;
/** The time within which every call must settle once the faults have stopped, in time units (a minute). */
const healingUnits = 12_000;
/** The time that clients then get to leave a dead replica and to hear of the last changes (five seconds). */
const quietUnits = 1000;

/** Returns limits that a short chat reaches, so that it needs several pages and has slow readers. */
const randomLimits = (random: Random): Partial<EndpointLimits> => ({
	pageMessages: random.pick([3, 10, 200]),
	smallPageMessages: random.pick([3, 10, 200]),
	pageBytes: random.pick([1000, 4000, 262_144]),
	minBurstBytes: random.pick([0, 0, 16_384]),
	requestsPerConnection: random.pick([1, 8192, 8192]),
	softPackets: random.pick([1, 2, 5, 256]),
	searchedBytes: random.pick([1, 16_777_216]),
	connectionsPerTurn: random.pick([2, 64]),
	bufferedMessages: random.pick([1, 4096]),
	listCharactersPerMs: random.pick([10, 10_000]),
	readers: random.pick([2, 1000, 1000]),
	protocolErrors: random.pick([2, 10]),
});

/** A simulation in which people chat through real clients; see "People" in docs/testing.md. */
export class PeopleSimulation extends Simulation {
	readonly community: Community;
	/** The replica that stays dead, busy or cut off from its peers after the faults have stopped, if any. */
	lostReplica: ReplicaId | undefined;
	/** The time that the last round of calls took, in ticks. */
	slowestTicks = 0;
	#appliedSlot: Slot = 0;
	readonly #hasSmallBudgets: boolean;

	constructor(seed: number, replicas: number, options: SimulationOptions, random: Random) {
		// Small budgets refill quickly, or else a single deletion would silence its author for most of the run.
		const hasSmallBudgets = random.chance(0.3);
		super(
			seed,
			replicas,
			{...faults, checkpointBytes: random.pick([Number.POSITIVE_INFINITY, 10_000])},
			{
				...(hasSmallBudgets && {writeBytesPerSecond: 32_768, queueRequests: 8}),
				...options,
				sessions: options.sessions ? 8 : 1000,
				open: options.open ?? random.chance(0.5),
				checksClients: false,
				endpointLimits: {
					...randomLimits(random),
					...(hasSmallBudgets && {writeBurstSeconds: 0.25}),
					...options.endpointLimits,
				},
			},
		);
		this.#hasSmallBudgets = hasSmallBudgets;
		this.community = new Community(this, seed);
		this.onApplied = (...applied) => this.#onApplied(...applied);
	}

	async run(bareMajority: BareMajorityMoment): Promise<void> {
		const {community} = this;
		this.cover(this.cluster.open ? 'people met in an open chat' : 'people met in a closed chat');
		await this.start().perform(community.gather());
		await this.#chatAmidFaults();
		await this.#checkBareMajority(bareMajority);
		await this.#heal();
		await this.#requireSettled();
		// A terminal that has opened since the healing may have a slow link, for which `quietUnits` is too short.
		for (const {host} of community.terminals) host.heal();
		// Check before anybody speaks again, because a new message would make a stuck subscriber notice its gap.
		await this.#requireUpToDate();
		await this.#requireService();
		await this.#requireUpToDate();
		for (const terminal of community.terminals) terminal.checkOutbox();
		await requireErased(
			this,
			this.ids.filter(id => id !== this.lostReplica),
		);
		if (this.cluster.open && this.random.chance(0.5)) await this.closeChat();
		// Only an open chat lets a crowd reach the limit on people, and few runs draw both.
		if (this.cluster.open) await this.perform(bringTooManyPeople(community));
		await checkRestore(this, community.transcript.entries.length);
	}

	/** Runs the simulation until this activity and all others have ended. */
	async perform(activity: unknown): Promise<void> {
		this.community.start(activity);
		await this.#requireSettled();
	}

	/**
	 * Closes the chat by restarting one replica after another. Everybody keeps writing, during that and
	 * afterwards.
	 */
	async closeChat(): Promise<void> {
		const {community, ids, random} = this;
		const talk = () =>
			Promise.all(
				community.seats.map(seat => seat.terminal.say(seat, {kind: 'public', room: '#main'}, 'still here')),
			);
		heal(this, ids);
		await this.perform(community.joinAsReader('eve', random.chance(0.3)));
		const guests = community.people
			.filter(each => each.isGuest || each.isRevoked)
			.flatMap(each => each.devices);
		for (const device of guests) device.isThreatened = true;
		this.cluster = {...this.cluster, open: false};
		for (const machine of this.machines) {
			community.start(talk());
			await this.advance(random.below(30));
			machine.crash();
			machine.start();
			await this.advance(random.below(300));
		}

		this.cover('a chat was closed while its guests were writing');
		for (const device of guests) community.transcript.forbid(device);
		await this.perform(talk());
		await this.perform(Promise.all(community.seats.map(({session}) => session.rename(session.nick))));
	}

	get #openTerminals(): readonly Terminal[] {
		return this.community.terminals.filter(({isClosed}) => !isClosed);
	}

	#onApplied(slot: Slot, {requests}: ChatValue, {messages, results}: ApplyResult): void {
		if (slot <= this.#appliedSlot) return;
		this.#appliedSlot = slot;
		const {transcript} = this.community;
		const nonces = new Set(
			results.flatMap(each => (each.status === 'opened' && each.session === slot ? each.nonce : [])),
		);
		try {
			for (const request of requests) {
				if (!('nonce' in request)) continue;
				transcript.onStored(request, slot);
				// A slot may hold several copies of a request.
				if (!nonces.delete(request.nonce)) continue;
				transcript.onGranted(request, slot);
				if (request.type === 'redact') this.checker.onErased(request.position);
			}

			for (const message of messages) this.#coverGroup(transcript.onLogged(message));
		} catch (error) {
			this.fail(error as Error);
		}
	}

	#coverGroup(entry: Entry): void {
		const {addressees, intent} = entry;
		if (!isInGroup(entry)) {
			if (addressees.size > 1) this.cover('several names meant fewer than three people');
			return;
		}

		const people = peopleOf(entry);
		const overlaps = (other: Entry) => {
			const shared = people.filter(person => isFor(other, person)).length;
			return shared > 1 && shared < people.length;
		};
		this.cover(
			'original' in intent ? `a group logged a reference: ${intent.kind}` : 'a group logged a message',
		);
		if (this.community.transcript.entries.filter(isInGroup).some(overlaps))
			this.cover('a group overlapped another');
		if ([...addressees].some(([nick, person]) => nick !== person.nick))
			this.cover('a group was addressed by a former nick');
		if (intent.kind === 'reply' && intent.to) this.cover('a reply named the people of its group');
		if (people.some(({revokedAt}) => revokedAt)) this.cover('a group was amended after a revocation');
	}

	async #chatAmidFaults(): Promise<void> {
		const {community, random} = this;
		const faultInjector = new FaultInjector(this);
		// Each run omits some activities and favors others (Groce et al., "Swarm Testing", 2012).
		const choices = Object.values(activities).flatMap(([weight, activity]) =>
			Array.from({length: weight * random.pick([0, 1, 1, 1, 2])}, () => activity),
		);
		const pauseUnits = random.pick([15, 30]);
		// After an eviction, a message may have no known outcome, which would spoil the count.
		if (!evictsSessions(this))
			community.start(
				random.pick(excesses)(community, community.seats.find(({device}) => device.credentials.secret)!),
			);
		for (let count = 0; count < activityCount; count++) {
			// A large budget would let the flood fill thousands of slots.
			if (count === floodStart && this.#hasSmallBudgets)
				community.start(community.flood(random.pick(this.ids)));
			const seat = random.pick(community.seats.filter(({device}) => !device.lostAt || random.chance(0.3)));
			community.start(random.pick(choices)(community, seat, random));
			await this.advance(random.below(pauseUnits), faultInjector);
			if (random.chance(0.1)) seat.terminal.checker.checkStore(seat.terminal.client.store.getSnapshot());
		}
	}

	#checkBareMajority(moment: BareMajorityMoment): Promise<void> {
		const {community, random} = this;
		return requireBareMajority(this, moment, {
			write: padding => {
				const seat = random.pick(community.seats);
				community.start(seat.terminal.say(seat, {kind: 'public', room: '#main'}, padding));
			},
			requireService: async () => {
				for (const {host} of community.terminals) host.heal();
				// Write first, because a read may use up its short timeouts during the election.
				for (const seat of community.seats)
					community.start(seat.terminal.say(seat, {kind: 'public', room: '#main'}, 'anybody?'));
				await this.#requireSettled();
				await this.#requireService();
			},
		});
	}

	async #heal(): Promise<void> {
		const {community, ids, random} = this;
		heal(this, ids);
		for (const {host} of community.terminals) host.heal();
		this.trace.add('replica', () => 'healed');
		if (ids.length === 1 || random.chance(0.4)) return;
		const id = random.pick(ids);
		this.lostReplica = id;
		if (random.chance(0.4)) await this.#overload(id);
		else if (random.chance(0.5)) this.links.isolate(id);
		else this.eventQueue.schedule(1, () => this.crash(id, {isNoticed: false}));
	}

	async #overload(id: ReplicaId): Promise<void> {
		const machine = this.machines[id]!;
		await this.#eventually(healingUnits, () => demand(machine.core, 'liveness', () => `r${id} never starts`));
		machine.currentRun!.refuseRequests();
		if (this.#openTerminals.some(({client}) => client.store.getSnapshot().connection.replica === id))
			this.cover('the replica of a client stayed busy');
	}

	async #requireSettled(): Promise<void> {
		const {community} = this;
		await this.#eventually(healingUnits, () => {
			for (const {calls, name} of community.terminals) {
				const [call] = calls;
				demand(!call, 'liveness', () => `the call "${call?.name}" of ${name} never settles`);
			}

			demand(community.activityCount === 0, 'liveness', () => 'somebody who is invited cannot join');
		});
	}

	/** Requires that everybody with access can write and read. */
	async #requireService(): Promise<void> {
		const {community, eventQueue} = this;
		const startedAt = eventQueue.now;
		for (const seat of community.seats)
			community.start(seat.terminal.say(seat, {kind: 'private', to: [{nick: 'root'}]}, 'bye'));
		for (const terminal of this.#openTerminals) {
			const check = (isAnswered: boolean) =>
				demand(isAnswered || this.#isLockedOut(terminal), 'liveness', () => `${terminal.name} cannot read`);
			community.start(terminal.read(randomRead(community)).then(check));
		}

		await this.#requireSettled();
		this.slowestTicks = (eventQueue.now - startedAt) / unitsPerTick;
	}

	#isLockedOut({device}: Terminal): boolean {
		return device.lostAt !== undefined && !this.cluster.open;
	}

	async #requireUpToDate(): Promise<void> {
		await this.#eventually(healingUnits, () => {
			for (const terminal of this.#openTerminals) {
				const {description, isDenied, state} = terminal.client.store.getSnapshot().connection;
				const isAsExpected = this.#isLockedOut(terminal) ? isDenied : state === 'online';
				demand(isAsExpected, 'liveness', () => `${terminal.name} keeps saying "${description}"`);
				if (terminal.device.lostAt === 0) this.cover('an outsider was denied access');
			}
		});
		await this.#eventually(quietUnits, () => {
			for (const terminal of this.#openTerminals)
				if (!this.#isLockedOut(terminal)) this.#checkUpToDate(terminal);
		});
	}

	#checkUpToDate({checker, client, device: own, name, notifiedPosition, seats}: Terminal): void {
		const {people, transcript} = this.community;
		const snapshot = client.store.getSnapshot();
		checker.checkUpToDate(snapshot);
		const expect = (isCurrent: boolean, subject: string) =>
			demand(isCurrent, 'liveness', () => `${name} is out of date about ${subject}`);
		expect(!snapshot.isLoading && snapshot.pending.every(({completedAt}) => completedAt), 'its own calls');
		expect(notifiedPosition === client.store.receivedPosition, 'its own store');
		for (const {audience} of transcript.entries)
			if (typeof audience === 'string' && audience !== '#main' && audience !== loadRoom)
				expect(
					snapshot.rooms.some(room => room.name === audience),
					audience,
				);
		for (const [room, topics] of Map.groupBy(transcript.entries.filter(isTopic), ({audience}) => audience)) {
			const {isRedacted, text} = topics.at(-1)!;
			const shown = snapshot.rooms.find(each => each.name === room)?.topic;
			expect(shown === (isRedacted ? '' : text), `the topic of ${room}`);
			this.cover(isRedacted ? 'a topic was redacted' : 'a topic was set');
		}

		for (const {isRevoked, nick, nicks} of people)
			if (!isRevoked) expect(snapshot.renames.nickOf(nicks[0]!) === nick, `the nick ${nick}`);
		for (const {device, session, terminal} of seats) {
			const {id, isThreatened, lostAt, person} = device;
			const isOwn = device === terminal.device;
			expect(isOwn || lostAt === undefined, `the access of ${person.nick}`);
			if (isThreatened) continue;
			expect(client.profileOf(id)?.nick === person.nick, `the profile of ${person.nick}`);
			expect(!isOwn || session.nick === person.nick, 'its own nick');
		}

		const readers = new Set(this.community.terminals.flatMap(({markedRoom}) => markedRoom ?? []));
		const keepsAllMarks = readers.size <= this.endpointLimits.readers!;
		const online = snapshot.people?.map(({nick}) => nick) ?? [];
		for (const {device, terminal} of this.community.seats) {
			if (device.isThreatened || device !== terminal.device) continue;
			expect(online.includes(device.person.nick), `the presence of ${device.person.nick}`);
			if (keepsAllMarks && terminal.markedRoom && device.person === own.person && !own.isThreatened)
				expect(
					snapshot.readMarks.some(([room]) => room === terminal.markedRoom),
					`the read marks of ${terminal.name}`,
				);
		}
	}

	/** Runs the simulation until `check` no longer throws, and rethrows its error after `units`. */
	async #eventually(units: number, check: () => void): Promise<void> {
		for (const end = this.eventQueue.now + units; ; ) {
			await this.advance(100);
			try {
				check();
				return;
			} catch (error) {
				if (this.eventQueue.now >= end) throw error;
			}
		}
	}
}
