import type {ReplicaId} from '../../source/consensus/index.ts';
import {fullViewName} from '../../source/consensus/index.ts';
import {unitsPerTick} from '../../source/simulation/event-queue.ts';
import {stepScriptHeader} from '../model-checking/path.ts';
import {StepScript} from '../model-checking/step-script.ts';
import {heal} from './faults/fault-injector.ts';
import {noFaults} from './faults/fault-kinds.ts';
import type {MessageFault} from './faults/faulty-links.ts';
import type {RunningChatReplica} from './running-chat-replica.ts';
import {SimulatedClient} from './simulated-client.ts';
import {type Settings, Simulation} from './simulation.ts';
import type {TraceKind} from './trace.ts';

/** Thrown when a script command is invalid, or when an expectation or invariant fails. */
export class ScriptError extends Error {
	override readonly name = 'ScriptError';
}

/**
 * Runs a script with one command per line. Returns the trace, each part after the command that caused it.
 * Messages take 3 time units between replicas and 1 to or from a client, writes take 2, and a tick 10.
 *
 *   replicas N [with SETTING VALUE …]   always first; VALUE may be `never`
 *   skip SLOT            replica 0 skips this slot if it leads when the slot comes up
 *   client NAME at ID    a client of this replica
 *   say NAME TEXT        submits a message; starts the cluster if it is not running
 *   run N ticks
 *   crash ID [unnoticed] · restart ID · stall ID · resume ID
 *   wipe ID              deletes the storage; `replace storage ID` creates another, `restore storage ID`
 * brings it back
 *   cut A>B · cut A-B · isolate ID · rejoin ID · heal
 *   lose TYPE A>B        loses the next message of this type on this link; `lose every TYPE A>B`: all until
 * `heal`
 *   hold TYPE A>B        holds the next one until `release`
 *   leader voters ID …   asks the leader to make these replicas the voters, with their current storage
 *   show KIND · hide KIND   KIND is message or disk; the other kinds are always shown
 *   expect view N · expect leader ID · expect no leader · expect NAME answered N
 *   expect ID voting · expect ID nonVoting · expect ID dead
 *   expect slot SLOT no-op · expect N slots · expect same logs · expect log ID N messages
 *
 * A script that begins like `steps 0a 1a 2a` specifies each step of the replicas; see `StepScript`.
 */
export async function runScript(script: string): Promise<string> {
	const lines = script.split('\n').map(line => line.trim());
	const isCommand = (line: string) => line !== '' && !line.startsWith('#');
	const header = lines.find(isCommand) ?? '';
	const runner = stepScriptHeader.test(header) ? new StepScript(header) : new ScriptRunner();
	for (const [index, command] of lines.entries()) {
		if (!isCommand(command)) continue;
		try {
			await runner.execute(command);
		} catch (error) {
			const text = `line ${index + 1}, "${command}": ${(error as Error).message}`;
			throw new ScriptError(`${text}\n${runner.output.join('\n')}`);
		}
	}

	return `${[...runner.output, ...runner.finalState()].join('\n')}\n`;
}

type ScriptCommand = readonly [pattern: RegExp, run: (runner: ScriptRunner, ...args: string[]) => unknown];

const commands: readonly ScriptCommand[] = [
	[/^replicas (\d)(?: with (.+))?$/, (runner, replicas, rest) => runner.configure(Number(replicas), rest)],
	[/^skip (\d+)$/, (runner, slot) => runner.skipSlots.push(Number(slot))],
	[/^client (\w+) at (\d)$/, (runner, name, id) => runner.addClient(name!, Number(id))],
	[/^say (\w+) (.+)$/, (runner, name, text) => runner.submit(name!, text!)],
	[/^run (\d+) ticks?$/, (runner, ticks) => runner.simulation.advance(Number(ticks) * unitsPerTick)],
	[/^crash (\d)$/, (runner, id) => runner.simulation.crash(Number(id))],
	[/^crash (\d) unnoticed$/, (runner, id) => runner.simulation.crash(Number(id), {isNoticed: false})],
	[/^restart (\d)$/, (runner, id) => runner.restart(Number(id))],
	[/^wipe (\d)$/, (runner, id) => runner.loseStorage(Number(id))],
	[/^replace storage (\d)$/, (runner, id) => runner.machine(id).replaceStorage()],
	[/^restore storage (\d)$/, (runner, id) => runner.restoreStorage(Number(id))],
	[/^stall (\d)$/, (runner, id) => runner.machine(id).stallDisk()],
	[/^resume (\d)$/, (runner, id) => runner.machine(id).resumeDisk()],
	[/^cut (\d)>(\d)$/, (runner, a, b) => runner.simulation.links.cut([Number(a)], [Number(b)])],
	[/^cut (\d)-(\d)$/, (runner, a, b) => runner.simulation.links.disconnect(Number(a), Number(b))],
	[/^isolate (\d)$/, (runner, id) => runner.simulation.links.isolate(Number(id))],
	[/^rejoin (\d)$/, (runner, id) => runner.simulation.links.rejoin(Number(id))],
	[/^heal$/, runner => runner.heal()],
	[/^lose (\w+) (\d)>(\d)$/, (runner, ...link) => runner.addMessageFault('lost', link)],
	[/^lose every (\w+) (\d)>(\d)$/, (runner, ...link) => runner.addMessageFault('always lost', link)],
	[/^hold (\w+) (\d)>(\d)$/, (runner, ...link) => runner.addMessageFault('held', link)],
	[/^release$/, runner => runner.simulation.links.release()],
	[/^leader voters((?: \d)+)$/, (runner, ids) => runner.changeVoters(ids!.trim().split(' ').map(Number))],
	[/^(show|hide) (message|disk)$/, (runner, verb, kind) => runner.show(kind as TraceKind, verb === 'show')],
	[/^expect view (\d+)$/, (runner, view) => expectEqual('view', runner.simulation.highestView, Number(view))],
	[/^expect leader (\d)$/, (runner, id) => expectEqual('leader', runner.simulation.leader, Number(id))],
	[
		/^expect (\d) (voting|nonVoting|dead)$/,
		(runner, id, status) => expectEqual('status', runner.statusOf(id!), status),
	],
	[/^expect no leader$/, runner => expectEqual('leader', runner.simulation.leader, undefined)],
	[
		/^expect (\w+) answered (\d+)$/,
		(runner, name, count) => expectEqual('results', runner.client(name!).answeredCount, Number(count)),
	],
	[
		/^expect slot (\d+) no-op$/,
		(runner, slot) => expectEqual('slot', runner.simulation.checker.decided.get(Number(slot)), noOpText),
	],
	[
		/^expect log (\d) (\d+) messages?$/,
		(runner, id, count) => expectEqual('messages', runner.runOf(id).state.position, Number(count)),
	],
	[
		/^expect (\d+) slots$/,
		(runner, slots) => expectEqual('slots', runner.simulation.checker.decided.size, Number(slots)),
	],
	[/^expect same logs$/, runner => expectEqual('different logs of running replicas', runner.logs().size, 1)],
];

const noOpText = '{"at":0,"requests":[]}';

class ScriptRunner {
	/** The trace lines, interleaved with the commands that caused them. */
	readonly output: string[] = [];
	readonly skipSlots: number[] = [];
	readonly #clients = new Map<string, SimulatedClient>();
	readonly #hiddenKinds = new Set<TraceKind>(['message', 'disk']);
	#simulation: Simulation | undefined;
	#isStarted = false;

	async execute(command: string) {
		for (const [pattern, run] of commands) {
			const args = pattern.exec(command);
			if (!args) continue;
			// An empty line separates a command from the trace before it.
			if (this.output.at(-1)?.startsWith(' ')) this.output.push('');
			this.output.push(`> ${command}`);
			if (!/^(replicas|skip|client|show|hide) /.test(command)) await this.simulation.settle();
			await run(this, ...args.slice(1));
			await this.#simulation?.settle();
			return;
		}

		throw new Error('is not a command');
	}

	/** The simulation; starts it if necessary. */
	get simulation(): Simulation {
		const simulation = this.#simulation;
		if (!simulation) throw new Error('a script begins with `replicas N`');
		if (!this.#isStarted) {
			this.#isStarted = true;
			simulation.start(this.skipSlots);
		}

		return simulation;
	}

	configure(replicas: number, rest = '') {
		const args = rest.split(' ').filter(word => word !== '');
		const options: Record<string, number> = {};
		for (let at = 0; at < args.length; at += 2) {
			options[args[at]!] = args[at + 1] === 'never' ? Number.POSITIVE_INFINITY : Number(args[at + 1]);
		}

		const simulation = new Simulation(
			1,
			replicas,
			{...noFaults, messageDelay: [3, 3], controlDelay: [0, 0], writeDelay: [2, 2]},
			options as Partial<Settings>,
		);
		simulation.hasVoterPolicy = false;
		simulation.trace.reader = (kind, line) => {
			if (!this.#hiddenKinds.has(kind)) this.output.push(line);
		};
		this.#simulation = simulation;
	}

	show(kind: TraceKind, isShown: boolean) {
		if (isShown) this.#hiddenKinds.delete(kind);
		else this.#hiddenKinds.add(kind);
	}

	addClient(name: string, at: ReplicaId) {
		if (!this.#simulation) throw new Error('a script begins with `replicas N`');
		const client = new SimulatedClient(this.#simulation, name, [at]);
		client.host.delay = [1, 1];
		this.#clients.set(name, client);
	}

	client(name: string): SimulatedClient {
		const client = this.#clients.get(name);
		if (!client) throw new Error(`there is no client ${name}`);
		return client;
	}

	submit(name: string, text: string) {
		if (!this.client(name).submit(text)) throw new Error(`${name} still waits for a result`);
	}

	addMessageFault(effect: MessageFault['effect'], [type, from, to]: readonly string[]) {
		this.simulation.links.messageFaults.push({type: type!, from: Number(from), to: Number(to), effect});
	}

	heal() {
		const {simulation} = this;
		const {faults} = simulation;
		heal(simulation, simulation.ids);
		simulation.links.messageFaults = [];
		simulation.faults = faults;
	}

	restart(id: ReplicaId) {
		this.simulation.crash(id, {isNoticed: false});
		this.simulation.machines[id]!.start();
	}

	loseStorage(id: ReplicaId) {
		this.simulation.crash(id);
		this.simulation.machines[id]!.loseStorage();
	}

	restoreStorage(id: ReplicaId) {
		if (!this.simulation.machines[id]!.restoreStorage()) throw new Error('there is no other directory');
		this.simulation.machines[id]!.start();
	}

	changeVoters(ids: readonly ReplicaId[]) {
		const voters = ids.map(id => ({id, storageId: this.simulation.machines[id]!.storageId}));
		this.leader().handle(replica => replica.changeVoters({epoch: replica.core.voters.epoch + 1, voters}));
	}

	statusOf(id: string): 'voting' | 'nonVoting' | 'dead' {
		const {core} = this.machine(id);
		if (!core) return 'dead';
		return core.voters.isVoting ? 'voting' : 'nonVoting';
	}

	machine(id: string | undefined) {
		return this.simulation.machines[Number(id)]!;
	}

	runOf(id: string | undefined) {
		const {currentRun} = this.machine(id);
		if (!currentRun) throw new Error(`r${id} is down`);
		return currentRun;
	}

	leader() {
		const {leader} = this.simulation;
		if (leader === undefined) throw new Error('there is no leader');
		return this.runOf(String(leader));
	}

	logs(): Set<string> {
		return new Set(this.simulation.machines.flatMap(({currentRun}) => (currentRun ? [currentRun.log] : [])));
	}

	finalState(): string[] {
		return [
			'',
			'> final state',
			...this.simulation.machines.map(
				({id, currentRun}) => `        r${id} ${currentRun ? describeRun(currentRun) : 'is down'}`,
			),
		];
	}
}

function describeRun({state, core}: RunningChatReplica): string {
	const {view, leader, role, delivered, holes, waiting} = core.status();
	const parts = [
		role === 'follower'
			? `in view ${fullViewName(view)}, ${leader === null ? 'knows no leader' : `follows r${leader}`}`
			: `${role} in view ${fullViewName(view)}`,
		`delivered ${delivered}`,
		...(holes.length > 0 ? [`holes ${holes.join(' ')}`] : []),
		...(waiting > 0 ? [`${waiting} waiting`] : []),
		`${state.position} messages`,
	];
	return parts.join(', ');
}

function expectEqual(what: string, found: unknown, expected: unknown) {
	if (found !== expected) throw new Error(`${what}: ${String(found)}`);
}
