import {decodeValue} from '../../source/chat/model/protocol/value-codec.ts';
import type {Slot} from '../../source/consensus/index.ts';
import {fullViewName} from '../../source/consensus/index.ts';
import {describeValue} from '../simulation/trace-format.ts';
import {type ClientName, clientNames, openingOf, parseVoters, Transitions} from './cluster-state.ts';
import {Path, stepScriptHeader} from './path.ts';
import {scopes} from './scopes.ts';
import type {NodeState, StepResult} from './state-space.ts';
import type {Step} from './stepped-replica.ts';

/**
 * Runs a step script, which begins with a line like `steps 0a 1a 2a`. `2a` is replica 2 with storage a, and
 * in `steps 0a | 1a` only 0a is an initial voter. The replicas do nothing on their own: each command is one
 * step. The model checker prints such a script for each violation. Text after ` # ` is a comment.
 *
 *   start leader         replica 0 leads view 0; without this or the next command, no replica has ever run
 *   establish leader     the same, and ada and bob open sessions
 *   start ID · heartbeat ID · checkpoint ID
 *   write ID             the current write completes
 *   skip ID · heal ID    the leader is told to skip its next slot, or to fill the slots that it skipped
 *   suspect ID           the replica's connection to the leader is reported closed
 *   campaign ID          the replica starts an election without suspecting the leader
 *   change ID to ID …    the leader is told to propose these voters
 *   ask ID for REPLICA from slot SLOT   REPLICA requests the log from ID
 *   crash ID             unsynced entries are lost; with `crash ID kept` they reached the disk
 *   open NAME at ID · say NAME at ID   ada or bob opens a session, or submits a message
 *   deliver ID>ID TEXT   delivers any packet that was sent, even repeatedly; undelivered packets are lost
 */
export class StepScript {
	/** The trace so far, interleaved with the commands that produced it. */
	readonly output: string[] = [];
	readonly #transitions: Transitions;
	readonly #path: Path;

	constructor(header: string) {
		const [, voters = '', others = ''] = stepScriptHeader.exec(header) ?? [];
		const nodes = `${voters.trim()} ${others.trim()}`.trim();
		// The scope's bounds are not enforced for a script, so any scope will do.
		this.#transitions = new Transitions({...scopes.all, nodes, firstVoters: voters.trim().split(' ').length});
		this.#path = new Path(this.#transitions);
	}

	execute(line: string) {
		const command = line.split(' # ')[0]!.trim();
		for (const [pattern, run] of commands) {
			const words = pattern.exec(command);
			if (!words) continue;
			// An empty line separates a command from the trace before it.
			if (this.output.at(-1)?.startsWith(' ')) this.output.push('');
			this.output.push(`> ${command}`);
			run(this, ...(words.slice(1) as string[]));
			if (this.#path.broken !== undefined) throw new Error(this.#path.broken);
			return;
		}

		throw new Error('is not a command for steps');
	}

	finalState(): string[] {
		return ['', '> final state', ...this.describeNodes()];
	}

	get nodeStates(): readonly NodeState[] {
		return this.#path.state.nodeStates;
	}

	describeNodes(): string[] {
		return this.nodeStates.map(nodeState => `  ${nodeState.name} ${describeNode(nodeState)}`);
	}

	startLeader(hasSessions: boolean) {
		if (this.#path.script.length > 0) cannotFollow('other commands came before');
		if (hasSessions) this.#path.establishLeader();
		else this.#path.startLeader();
		this.output.push(...this.describeNodes());
	}

	takeStep(name: string, step: Step) {
		const before = this.#nodeFor(this.indexOf(name), step.type);
		this.#report(before, this.#path.takeStep(before.owner, step));
	}

	submit(id: string, name: string, isOpening: boolean) {
		const client = clientNames.find(each => each === name);
		if (client === undefined) throw new Error(`there is no client ${name}`);
		this.takeStep(id, {type: 'submit', request: isOpening ? openingOf(client) : this.#requestOf(client)});
	}

	indexOf(name: string): number {
		const index = this.nodeStates.findIndex(node => node.name === name);
		return index < 0 ? cannotFollow(`there is no ${name}`) : index;
	}

	deliver(sender: string, receiver: string, words: string) {
		const [from, to] = [this.indexOf(sender), this.indexOf(receiver)];
		const sent = this.#path.sentBetween(from, to);
		const packet = sent.find(each => this.#path.describePacket(each) === words);
		if (packet === undefined) {
			const inTransit = sent.filter(each => this.#path.state.packets.includes(each));
			const known = inTransit.map(each => this.#path.describePacket(each)).join('; ');
			cannotFollow(`${sender} sent no such packet; in transit is ${known || 'nothing'}`);
		}

		this.#report(this.#nodeFor(to, 'receive'), this.#path.receive(packet));
	}

	#requestOf(client: ClientName) {
		if (!this.#transitions.sessionSlots.has(client))
			cannotFollow(`${client} has no session; \`establish leader\` opens it`);
		return this.#transitions.requestOf(client);
	}

	#nodeFor(owner: number, step: Step['type']): NodeState {
		const nodeState = this.nodeStates[owner]!;
		const obstacle = obstacleTo(nodeState, step);
		return obstacle === undefined ? nodeState : cannotFollow(`${nodeState.name} ${obstacle}`);
	}

	#report(before: NodeState, result: StepResult | undefined) {
		if (result === undefined || result.broken !== undefined) return;
		const {next, sent} = result;
		const {name, view, observations} = next;
		const log = (text: string) => this.output.push(`  ${name} ${text}`);
		if (next.isAlive && (!before.isAlive || before.view !== view)) log(`is in view ${fullViewName(view)}`);
		for (const [slot, {value}] of observations.applied)
			if (!before.observations.applied.has(slot)) log(`applies ${describeSlot(slot, value)}`);
		if (before.isAlive && !next.isAlive) log('crashes');
		if (next.isWriting && !before.isWriting) log('writes');
		for (const packet of sent)
			log(
				`to ${this.nodeStates[this.#transitions.space.packets[packet]!.to]!.name}: ${this.#path.describePacket(packet)}`,
			);
	}
}

type ScriptCommand = readonly [pattern: RegExp, run: (script: StepScript, ...words: string[]) => void];

const stepCommand = (
	type: Exclude<Step['type'], 'receive' | 'submit' | 'crash' | 'change'>,
	name: string = type,
): ScriptCommand => [new RegExp(`^${name} (\\d[a-z])$`), (script, id) => script.takeStep(id!, {type})];

const commands: readonly ScriptCommand[] = [
	[stepScriptHeader, () => {}],
	[/^start leader$/, script => script.startLeader(false)],
	[/^establish leader$/, script => script.startLeader(true)],
	stepCommand('start'),
	stepCommand('heartbeat'),
	stepCommand('checkpoint'),
	stepCommand('skip'),
	stepCommand('heal'),
	stepCommand('write'),
	stepCommand('suspect'),
	stepCommand('campaign'),
	[
		/^change (\d[a-z]) to ((?:\d[a-z] ?)+)$/,
		(script, id, voters) => script.takeStep(id!, {type: 'change', voters: parseVoters(voters!)}),
	],
	[
		/^ask (\d[a-z]) for (\d) from slot (\d+)$/,
		(script, id, from, slot) =>
			script.takeStep(id!, {
				type: 'receive',
				from: Number(from),
				messages: [{type: 'logRequest', fromSlot: Number(slot)}],
			}),
	],
	[
		/^crash (\d[a-z])( kept)?$/,
		(script, id, kept) => script.takeStep(id!, {type: 'crash', isKept: kept !== undefined}),
	],
	[/^open (\w+) at (\d[a-z])$/, (script, name, id) => script.submit(id!, name!, true)],
	[/^say (\w+) at (\d[a-z])$/, (script, name, id) => script.submit(id!, name!, false)],
	[/^deliver (\d[a-z])>(\d[a-z]) (.+)$/, (script, from, to, words) => script.deliver(from!, to!, words!)],
];

/** Throws for a script that no longer applies, typically because the core's behaviour has changed. */
function cannotFollow(why: string): never {
	throw new Error(`cannot be followed any more: ${why}`);
}

/** Returns the reason why a replica cannot take this step now; undefined if it can. */
function obstacleTo({isAlive, isWriting, canCheckpoint, isLeading}: NodeState, step: Step['type']) {
	if (step === 'start') return isAlive ? 'is running' : undefined;
	if (!isAlive) return 'is down';
	if (step === 'write' && !isWriting) return 'writes nothing';
	if (['skip', 'heal', 'change'].includes(step) && !isLeading) return 'does not lead';
	return step === 'checkpoint' && !canCheckpoint
		? 'is writing, or has nothing new for a checkpoint'
		: undefined;
}

function describeSlot(slot: Slot, text: string): string {
	const value = decodeValue(text);
	return `slot ${slot}: ${value ? describeValue(value) : text}`;
}

function describeNode({isAlive, isWriting, view, observations}: NodeState): string {
	if (!isAlive) return 'is down';
	return `is in view ${fullViewName(view)}, has applied ${observations.applied.size} slots${isWriting ? ', is writing' : ''}`;
}
