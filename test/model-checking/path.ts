import type {LogRequest} from '../../source/consensus/index.ts';
import {describeMessage} from '../simulation/trace-format.ts';
import {
	type ClusterState,
	clientNames,
	openingOf,
	type Transition,
	type Transitions,
} from './cluster-state.ts';
import type {StepResult} from './state-space.ts';
import {nameOf, type Step} from './stepped-replica.ts';

/**
 * Matches the first line of a step script, which lists the voters and, after `|`, the non-voters. See
 * `StepScript`.
 */
export const stepScriptHeader = /^steps ((?:\d[a-z] ?)+)(?:\| ((?:\d[a-z] ?)+))?$/;
const startLeaderCommand = 'start leader # r0 leads view 0';
const establishLeaderCommand = 'establish leader # also, ada and bob have sessions';

/** One path through the state space, recorded as a script. */
export class Path {
	state: ClusterState;
	/** The violated invariant, if any. No further steps are taken after a violation. */
	broken: string | undefined;
	/** The script of this path, with one command for each step. */
	readonly script: string[] = [];
	/** The first line of the script; see `stepScriptHeader`. */
	readonly header: string;
	protected readonly transitions: Transitions;
	/** All packets ever sent, in the order in which they were first sent. */
	readonly #sentPackets = new Set<number>();

	constructor(transitions: Transitions) {
		this.transitions = transitions;
		this.state = transitions.neverStarted;
		const names = transitions.space.storages.map(nameOf);
		const votes = transitions.first.voters.length;
		const others = names.length > votes ? ` | ${names.slice(votes).join(' ')}` : '';
		this.header = `steps ${names.slice(0, votes).join(' ')}${others}`;
	}

	takeStep(owner: number, step: Step, packet?: number): StepResult | undefined {
		return this.#takeStep(owner, this.transitions.space.numberOf(step), packet);
	}

	takeTransition({owner, steps, packet}: Transition) {
		for (const step of steps) this.#takeStep(owner, step, packet);
	}

	receive(packet: number): StepResult | undefined {
		return this.#takeStep(
			this.transitions.space.packets[packet]!.to,
			this.transitions.receiveStepOf(packet),
			packet,
		);
	}

	/** Starts all replicas, and runs until replica 0 leads view 0. */
	startLeader() {
		for (const {owner} of this.state.nodeStates) this.takeStep(owner, {type: 'start'});
		this.runUntilIdle();
		this.script.splice(0, Number.POSITIVE_INFINITY, startLeaderCommand);
	}

	/**
	 * Like `startLeader`, but also opens both clients' sessions and runs until every replica trusts the leader.
	 */
	establishLeader() {
		this.startLeader();
		for (const client of clientNames) {
			this.takeStep(0, {type: 'submit', request: openingOf(client)});
			this.runUntilIdle();
			this.transitions.sessionSlots.set(
				client,
				Math.max(0, ...this.state.nodeStates[0]!.observations.applied.keys()),
			);
		}

		// Exchange heartbeats until all replicas know each other's progress and trust the leader.
		for (let round = 0; round < 4; round++) {
			for (const {owner} of this.state.nodeStates) this.takeStep(owner, {type: 'heartbeat'});
			this.runUntilIdle();
		}

		if (this.broken === undefined) this.script.splice(0, Number.POSITIVE_INFINITY, establishLeaderCommand);
	}

	/** Completes writes and delivers packets, oldest first, until none are in transit among these replicas. */
	runUntilIdle(among: readonly number[] = this.state.nodeStates.map(({owner}) => owner)) {
		for (let count = 0; count < 1000 && this.broken === undefined; count++) {
			const {nodeStates, packets} = this.state;
			const writer = nodeStates.find(nodeState => nodeState.isWriting);
			const packet = packets.find(each => {
				const {from, to} = this.transitions.space.packets[each]!;
				return among.includes(from) && among.includes(to) && nodeStates[to]!.isAlive;
			});
			if (writer) this.takeStep(writer.owner, {type: 'write'});
			else if (packet === undefined) return;
			else this.receive(packet);
		}
	}

	/** All packets ever sent on this link, including delivered ones: the network may duplicate them. */
	sentBetween(from: number, to: number): number[] {
		return [...this.#sentPackets].filter(each => {
			const link = this.transitions.space.packets[each]!;
			return link.from === from && link.to === to;
		});
	}

	describePacket(packet: number): string {
		return this.transitions.space.packets[packet]!.messages.map(describeMessage).join(' | ');
	}

	#takeStep(owner: number, stepNumber: number, packet?: number): StepResult | undefined {
		if (this.broken !== undefined) return undefined;
		const step = this.transitions.space.steps[stepNumber]!;
		const {nodeStates, packets} = this.state;
		const result = this.transitions.space.resultOf(nodeStates[owner]!, stepNumber);
		const {name} = nodeStates[owner]!;
		this.script.push(
			step.type === 'receive' ? this.#describeDelivery(name, step, packet) : describeStep(name, step),
		);
		this.broken = this.transitions.findViolation(this.state, owner, result);
		if (result.broken !== undefined) return result;
		for (const each of result.sent) this.#sentPackets.add(each);
		const inTransit = new Set(packets);
		if (packet !== undefined) inTransit.delete(packet);
		for (const each of result.sent) inTransit.add(each);
		this.state = {
			...this.state,
			nodeStates: nodeStates.with(owner, result.next),
			packets: [...inTransit].sort((one, other) => one - other),
		};
		return result;
	}

	#describeDelivery(
		name: string,
		step: Extract<Step, {type: 'receive'}>,
		packet: number | undefined,
	): string {
		// A log request is the only message that is injected without a step of its sender.
		if (packet === undefined) {
			const {fromSlot} = step.messages[0] as LogRequest;
			return `ask ${name} for ${step.from} from slot ${fromSlot}`;
		}

		const {from, to} = this.transitions.space.packets[packet]!;
		const again = this.state.packets.includes(packet) ? '' : ' # again';
		const [sender, receiver] = [from, to].map(node => this.state.nodeStates[node]!.name);
		return `deliver ${sender}>${receiver} ${this.describePacket(packet)}${again}`;
	}
}

function describeStep(owner: string, step: Exclude<Step, {type: 'receive'}>): string {
	switch (step.type) {
		case 'submit': {
			const {nick, type} = step.request;
			return type === 'openSession' ? `open ${nick} at ${owner} # its session` : `say ${nick} at ${owner}`;
		}
		case 'crash':
			return step.isKept
				? `crash ${owner} kept # unsynced entries reached the disk`
				: `crash ${owner} # unsynced entries are lost`;
		case 'suspect':
			return `suspect ${owner} # its connection to the leader is reported closed`;
		case 'write':
			return `write ${owner} # its write completes`;
		case 'campaign':
			return `campaign ${owner} # even if it trusts the leader`;
		case 'change':
			return `change ${owner} to ${step.voters.map(nameOf).join(' ')}`;
		case 'heartbeat':
			return `heartbeat ${owner}`;
		case 'start':
		case 'checkpoint':
		case 'skip':
		case 'heal':
			return `${step.type} ${owner}`;
	}
}
