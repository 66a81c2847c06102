import type {ChatPeerMessage} from '../../source/chat/model/protocol/messages.ts';
import {chatCodecs} from '../../source/chat/model/protocol/peer-codec.ts';
import type {ReplicatedState} from '../../source/chat/model/state/replicated-state.ts';
import type {ChatInput, Request} from '../../source/chat/model/state/types.ts';
import type {ChatClients} from '../../source/chat/server/chat-clients.ts';
import type {ChatReplica, ChatReplicaOptions, RunningChat} from '../../source/chat/server/chat-replica.ts';
import type {StatusReporter} from '../../source/chat/server/monitoring/status.ts';
import {openReplicaDirectory} from '../../source/chat/storage/directory/replica-directory.ts';
import type {ChatListener} from '../../source/chat/storage/log/chat-machine.ts';
import {readStateCache} from '../../source/chat/storage/log/state-cache.ts';
import {
	type Output,
	type ProtocolEvent,
	Replica,
	type ReplicaId,
	type Slot,
} from '../../source/consensus/index.ts';
import {copySuffix} from '../../source/replication/disk/kept-file.ts';
import {decodeEntry} from '../../source/replication/journal/entry-codec.ts';
import {payloadOf, recordAt} from '../../source/replication/journal/record.ts';
import type {CoreTracer} from '../../source/replication/replica/replica-setup.ts';
import {createPacketCodec} from '../../source/replication/wire/packet-codec.ts';
import type {SimulatedProcess} from '../../source/simulation/simulated-process.ts';
import {InvariantViolation} from './checkers/invariant-checker.ts';
import {ReceivedPromises} from './checkers/received-promises.ts';
import {dataDirectory} from './founding.ts';
import type {ReplicaMachine} from './replica-machine.ts';
import type {Simulation} from './simulation.ts';
import {describeChatMessages, describeEntry, describeMessage, formatEvent} from './trace-format.ts';

const packets = createPacketCodec(chatCodecs);

export function decodePacket(packet: unknown): readonly ChatPeerMessage[] {
	const messages = packets.decode(packet);
	if (!messages) throw new Error(`a replica sent a packet that it cannot decode: ${JSON.stringify(packet)}`);
	return messages;
}

/**
 * One process lifetime of a replica, from start to crash. It runs the production code, and reports
 * everything that the replica sends, syncs, decides and applies to the checker.
 */
export class RunningChatReplica {
	readonly number: number;
	readonly #simulation: Simulation;
	readonly #machine: ReplicaMachine;
	readonly #process: SimulatedProcess;
	#chat: ChatReplica | undefined;
	#clients: ChatClients | undefined;
	/** How far each journal segment has been read for the checker. */
	readonly #segmentOffsets = new Map<string, number>();
	readonly #promises = new ReceivedPromises();
	/** The peer that was asked for its log, and the applied slot at that time. */
	#logSource: {readonly peer: ReplicaId; readonly slot: Slot} | undefined;

	constructor(simulation: Simulation, machine: ReplicaMachine, process: SimulatedProcess) {
		this.#simulation = simulation;
		this.#machine = machine;
		this.#process = process;
		this.number = simulation.nextRunNumber();
	}

	get isStarted(): boolean {
		return this.#chat !== undefined;
	}

	get replica(): RunningChat {
		return this.#chat!.replica;
	}

	get core(): Replica<Request> {
		return this.replica.core;
	}

	get state(): ReplicatedState {
		return this.#chat!.state;
	}

	get chat(): ChatReplica {
		return this.#chat!;
	}

	get status(): StatusReporter {
		return this.#clients!.status;
	}

	/** Makes the replica answer `busy` to every new request, while it goes on voting and serving reads. */
	refuseRequests(): void {
		this.#clients!.refuseRequests();
	}

	/** Announces a stop, as `paxos-chat stop` does. */
	quiesce(): void {
		this.#clients!.quiesce();
	}

	/** The whole chat log. */
	get log(): string {
		const {disk, paths} = this.#machine;
		return disk.contentOf(paths.chatLog).toString();
	}

	/** The checkpoint phase that the disk is currently syncing, if any. */
	get checkpointPhase(): string | undefined {
		const {paths, syncing} = this.#machine;
		if (syncing.includes(paths.chatLog)) return 'while syncing the chat log';
		if (syncing.includes(paths.redactions)) return 'while recording deletions';
		if (syncing.includes(paths.journal)) return 'while adding or removing journal segments';
		return syncing.some(path => path.startsWith(paths.snapshot))
			? 'while writing the state cache'
			: undefined;
	}

	/** The peer whose log is being fetched. */
	get fetchingFrom(): ReplicaId | undefined {
		const {peer, slot} = this.#logSource ?? {};
		return slot !== undefined && slot === this.state.appliedSlot ? peer : undefined;
	}

	/** Starts the replica. Takes no simulated time and never rejects. */
	async start(skipSlots: readonly Slot[]): Promise<void> {
		const onFailure = (error: Error) => {
			if (this.#process.isAlive) this.#machine.onFailure(error);
		};
		await this.#start(skipSlots)
			.then(
				({failure}) => void failure.then(onFailure).catch(error => this.#simulation.fail(error)),
				onFailure,
			)
			.catch(error => this.#simulation.fail(error));
	}

	/** Runs an operation on the replica inside its process, as the endpoint would. */
	handle(order: (replica: RunningChat) => void): void {
		if (this.isStarted) this.#process.dispatch(this.replica.guard(() => order(this.replica)));
	}

	/** Records coverage from what the endpoint submits, and applies `Simulation.hasVoterPolicy`. */
	#interceptSubmissions(chat: ChatReplica): void {
		const simulation = this.#simulation;
		const recoveredSlot = chat.state.appliedSlot;
		const submit = chat.submit.bind(chat);
		chat.submit = (requests, refusal) => {
			const outcome = submit(requests, simulation.hasVoterPolicy ? refusal : undefined);
			if (outcome.refused.length > 0) simulation.cover('a request was refused during bootstrap');
			for (const result of outcome.results) {
				simulation.cover('a retry was answered from the session table');
				if (result.status === 'ok' && result.slot <= recoveredSlot)
					simulation.cover('a retry was answered from a recovered session table');
			}

			return outcome;
		};
	}

	async #start(skipSlots: readonly Slot[]): Promise<RunningChat> {
		const simulation = this.#simulation;
		const {checker, clientNetwork, cluster, endpointLimits} = simulation;
		const {disk, id, storageId} = this.#machine;
		const {environment} = this.#process;
		disk.onSynced = (path, content) => this.#onSynced(path, content);
		environment.network.onPublished = (room, event, data) => {
			if (event === 'message') this.#onSent(room, data);
		};
		const host = {...environment, randomBytes: () => Buffer.from(storageId, 'hex')};
		const directory = await openReplicaDirectory({dataDirectory, id, host});
		const options: ChatReplicaOptions = {
			cluster,
			id,
			skipSlots,
			listener: this.#createListener(),
			traceCore: this.#createTracer(await this.#readCachedSlot()),
			log: (line, level = 'info') => this.#onLogLine(line, level),
		};
		const {chat, clients} = await clientNetwork.startServer(
			this.#process,
			directory,
			options,
			endpointLimits,
		);
		this.#chat = chat;
		this.#clients = clients;
		this.#interceptSubmissions(chat);
		checker.statesAreEqual(id, chat.state.state());
		if (!this.core.voters.isPresent(this.core.view))
			throw new InvariantViolation(
				'a journal leads to the epoch of its view',
				`r${id} cannot vote in any epoch`,
			);
		if (!simulation.hasVoterPolicy) chat.replica.voters.pause();
		chat.replica.observe({
			onEvents: events => this.#onEvents(events),
			onRejected: requests => {
				simulation.rejectedCount += requests.length;
				simulation.cover('a request was rejected as busy');
			},
			onWake: () => this.#replaceVoters(),
		});
		return chat.replica;
	}

	/** Returns the slot of the cached state, unless the cache is missing or a fault removes it now. */
	async #readCachedSlot(): Promise<Slot | undefined> {
		const {faults, random} = this.#simulation;
		const {disk, paths} = this.#machine;
		const cache = await readStateCache(paths.snapshot, disk);
		if (!cache || !random.chance(faults.cacheLoss)) return cache?.state.end.slot;
		this.#simulation.cover('fault: lost cache');
		await disk.unlink(paths.snapshot);
		return undefined;
	}

	#onLogLine(line: string, level: string): void {
		this.#simulation.onLogLine(this.#machine.id, line, level);
		if (line.includes('torn write')) this.#simulation.cover('a torn write was discarded');
		else if (/damaged|differs|cannot be used/.test(line))
			this.#simulation.checker.noFalseAlarm(this.#machine.id, line);
	}

	/** Repeats the pending `paxos-chat replace` requests on the leader. */
	#replaceVoters(): void {
		const {core, voters} = this.replica;
		if (core.proposer.phase !== 'leading') return;
		for (const id of this.#simulation.candidates) if (core.voters.has(id)) voters.replace([id]);
	}

	#createListener(): ChatListener {
		const {checker, coverageTracker, trace} = this.#simulation;
		const {id} = this.#machine;
		return {
			onApplied: (slot, value, result, state) => {
				const {logText, messages, retries} = result;
				checker.onApplied(id, slot, messages, {text: logText, hash: state.hash, position: state.position});
				checker.statesAreEqual(id, state.state());
				this.#simulation.onApplied(slot, value, result);
				coverageTracker.onApplied(value, retries);
				trace.add('applied', () => `r${id} applies slot ${slot}: ${describeChatMessages(messages)}`);
			},
			onFetched: () => {
				checker.statesAreEqual(id, this.state.state());
				coverageTracker.onFetched(this.#machine);
			},
		};
	}

	/** Checks what the core has recovered, and then each of its outputs before the replica acts on it. */
	#createTracer(cachedSlot: Slot | undefined): CoreTracer<Request> {
		const simulation = this.#simulation;
		const {checker, coverageTracker, trace} = simulation;
		const {id} = this.#machine;
		return (options, entries, start) => {
			trace.add('replica', () => `r${id} starts with ${entries.length} entries after slot ${start.slot}`);
			const recovered = new Replica(options, chatCodecs.commands, entries, start);
			checker.onStarted(id, start.slot, recovered.view, recovered.acceptor.accepted);
			checker.logIsComplete(id, start.slot, this.log);
			coverageTracker.onStarted(start.slot, cachedSlot);
			this.#machine.onRecovered();
			let deliveredSlot = start.slot;
			return (input, step) => {
				const maySleep = input.type === 'tick' && this.isStarted && this.core.nextDueTick > 1;
				coverageTracker.onInput(this.#machine, input);
				const output = step();
				if (maySleep) simulation.cover('an idle replica slept');
				if (maySleep && Object.values(output).some(part => Array.isArray(part) && part.length > 0))
					throw new InvariantViolation(
						'a replica sleeps only while idle',
						`r${id} slept through pending work`,
					);
				if (input.type === 'changeVoters') checker.onVotersOrdered(input.next);
				if (input.type === 'compact') deliveredSlot = Math.max(deliveredSlot, input.slot);
				else checker.onWritten(id, output.writes);
				for (const {slot, value} of output.decisions) {
					checker.onDecided(id, deliveredSlot, slot, value);
					deliveredSlot = slot;
				}

				this.#checkProposals(input, output);
				return output;
			};
		};
	}

	/** Compares the proposals of one step with the promises that have reached the core up to that step. */
	#checkProposals(input: ChatInput, output: Output<Request>): void {
		const {checker, coverageTracker} = this.#simulation;
		const {id} = this.#machine;
		if (input.type === 'messages') {
			for (const message of input.messages) {
				if (message.type !== 'promise') continue;
				// A candidate's own promise never appears on the network.
				if (input.from === id) checker.onSent(id, this.number, message);
				this.#promises.add(input.from, message);
			}
		}

		for (const {message, isRepeat} of output.messages) {
			if (message.type !== 'accept' || isRepeat) continue;
			const reports = this.#promises.reportsFor(message.view, message.slot);
			checker.proposalFollowsFromPromises(id, message, reports);
			coverageTracker.onProposed(reports);
		}
	}

	/**
	 * Reports durable entries to the checker. They are read from the disk rather than taken from the replica.
	 */
	#onSynced(openedAs: string, content: Buffer): void {
		const path = openedAs.replace(copySuffix, '').replace('.new', '');
		const {checker, coverageTracker, trace} = this.#simulation;
		const {id, paths} = this.#machine;
		if (path === paths.chatLog) {
			checker.onLogSynced(id, content.length);
			if (content.includes('"text":"  ')) this.#simulation.cover('a deleted text was overwritten');
		}

		if (!path.includes('.segment')) return;
		// The segments of earlier runs hold nothing new.
		if (openedAs.endsWith(copySuffix) && !this.#segmentOffsets.has(path)) return;
		let offset = this.#segmentOffsets.get(path) ?? 0;
		for (let record = recordAt(content, offset); record; record = recordAt(content, offset)) {
			offset += record.bytes.length;
			const lines = payloadOf(record).split('\n');
			const entries = lines.flatMap(line => decodeEntry(chatCodecs.values, line) ?? []);
			checker.onDurable(id, entries);
			if (this.isStarted) {
				coverageTracker.onDurable(entries);
				for (const entry of entries) trace.add('disk', () => `r${id} has on disk ${describeEntry(entry)}`);
			}

			this.#machine.onRecordSynced(record.number);
		}

		this.#segmentOffsets.set(path, offset);
	}

	#onSent(room: string, packet: unknown): void {
		const simulation = this.#simulation;
		const {checker, coverageTracker, ids, trace} = simulation;
		const {id} = this.#machine;
		const messages = decodePacket(packet);
		const to = ids.filter(peer => peer !== id && (room === 'replicas' || room === `replica:${peer}`));
		for (const message of messages) checker.onSent(id, this.number, message);
		if (messages.some(({type}) => type === 'logBytesRequest')) this.#onLogBytesRequest(to[0]!);
		simulation.sentCount += messages.length;
		coverageTracker.onSent(to, messages);
		trace.add(
			'message',
			() => `${id}>${to} ${JSON.stringify(packet)}`,
			() => {
				const shown = messages.filter(({type}) => type !== 'heartbeat' && type !== 'logHash');
				if (shown.length === 0) return '';
				return `r${id} to ${to.map(peer => `r${peer}`).join(' ')}: ${shown.map(describeMessage).join(' | ')}`;
			},
		);
	}

	#onEvents(events: readonly ProtocolEvent[]): void {
		const {trace, coverageTracker} = this.#simulation;
		for (const event of events) trace.add('event', () => `r${this.#machine.id} ${formatEvent(event)}`);
		coverageTracker.onEvents(this.#machine, events);
	}

	#onLogBytesRequest(peer: ReplicaId): void {
		const {appliedSlot} = this.state;
		if (this.#logSource?.slot === appliedSlot && this.#logSource.peer !== peer)
			this.#simulation.cover('a log transfer resumed from another peer');
		this.#logSource = {peer, slot: appliedSlot};
	}
}
