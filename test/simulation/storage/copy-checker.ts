import {mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {copyChat} from '../../../source/chat/admin/backup/copy-chat.ts';
import {chatValues} from '../../../source/chat/model/protocol/value-codec.ts';
import {replicaPath} from '../../../source/chat/storage/directory/paths.ts';
import {type Configuration, epochOf, type ReplicaId} from '../../../source/consensus/index.ts';
import {readJournal, systemDisk} from '../../../source/replication/index.ts';
import {dataDirectory} from '../founding.ts';
import type {Simulation} from '../simulation.ts';

/** A replica's files: the lines of each slot in its log, and its votes as `SLOT/EPOCH`. */
type Stored = {
	readonly id: ReplicaId;
	readonly slots: readonly string[];
	readonly votes: ReadonlySet<string>;
};

/** Splits a log into the lines of each slot, up to the first damage. */
const slotsOf = (log: string): readonly string[] =>
	log.match(/\{"position":\d+,("slot":\d+,).*\n(?:\{"position":\d+,\1.*\n)*/gy) ?? [];

/** Returns the voters that are in effect after the first `count` slots. */
function configurationAfter(slots: readonly string[], count: number): Configuration {
	const lines = slots.slice(0, count).flatMap(slot => slot.split('\n'));
	return JSON.parse(lines.findLast(line => line.includes('"voters":')) ?? '{"voters": []}');
}

/**
 * Copies the chat from the disks of a simulation, and compares the copies with the slots that were applied.
 */
export class CopyChecker {
	readonly violations: string[] = [];
	readonly #simulation: Simulation;
	readonly #root: string;
	/** The lines of each slot that any replica has applied, which include all acknowledged ones. */
	readonly #applied: string[] = [];

	/** Copying needs real files, which are written to the directory `root`. */
	constructor(simulation: Simulation, root: string) {
		this.#simulation = simulation;
		this.#root = root;
		simulation.onApplied = (slot, _value, {logText}) => {
			this.#applied[slot - 1] = logText;
		};
	}

	/** Checks sources of every size, with each replica as the first one to be read. */
	async check(): Promise<void> {
		const {ids, random} = this.#simulation;
		rmSync(this.#root, {recursive: true, force: true});
		const order: Stored[] = [];
		for (const id of ids) order.splice(random.below(id + 1), 0, await this.#store(id));
		const sources = ids.flatMap(first =>
			ids.map(more => [...order, ...order].slice(first, first + more + 1)),
		);
		await Promise.all(sources.map(replicas => this.#checkCopy(replicas)));
	}

	/** Writes out a replica's files as they are, or as a power cut could leave them. */
	async #store(id: ReplicaId): Promise<Stored> {
		const {machines, random} = this.#simulation;
		const {disk, paths} = machines[id]!;
		const image = random.chance(0.4) ? disk.crashImage() : disk.contents();
		for (const [path, content] of image) {
			mkdirSync(dirname(join(this.#root, path)), {recursive: true});
			if (!path.endsWith('/')) writeFileSync(join(this.#root, path), content);
		}

		const votes = new Set<string>();
		await readJournal(systemDisk, chatValues, join(this.#root, paths.journal), entry => {
			if (entry.type === 'accepted') votes.add(`${entry.slot}/${epochOf(entry.view)}`);
		});
		return {id, votes, slots: slotsOf(image.get(paths.chatLog)?.toString() ?? '')};
	}

	async #checkCopy(replicas: readonly Stored[]): Promise<void> {
		const {clock, cluster} = this.#simulation;
		const applied = this.#applied;
		const name = replicas.map(({id}) => `r${id}`).join('-');
		const source = join(this.#root, name);
		mkdirSync(source);
		for (const [place, {id}] of replicas.entries())
			symlinkSync(join(this.#root, replicaPath(dataDirectory, id)), replicaPath(source, place));
		const to = `${source}.jsonl`;
		const copy = await copyChat({source, to, sessions: cluster.sessions, log() {}});
		const slots = slotsOf(readFileSync(to, 'utf8'));
		const right = this.#countRight(slots, copy.state.references.erased);
		const demand = (isTrue: boolean, rule: string) => {
			if (!isTrue) this.violations.push(`${rule} (${name}, slot ${right + 1}, tick ${clock})`);
		};

		const isMajorityOf = ({voters}: Configuration) =>
			2 * voters.filter(voter => replicas.some(({id}) => id === voter.id)).length > voters.length;
		const current = configurationAfter(applied, applied.length);
		const previous = configurationAfter(applied, Math.max(1, applied.length - 1));
		const proposed = configurationAfter(slots, slots.length);
		if ([previous, current, proposed].every(isMajorityOf))
			demand(copy.hasMajority, 'a majority is recognized');
		if (copy.hasMajority) demand(isMajorityOf(current), 'a minority claims no majority');
		if (copy.hasMajority || [previous, current].every(isMajorityOf)) {
			demand(right === applied.length, 'a majority has every applied slot');
			demand(!copy.isDamaged, 'a crash is no damage');
		}

		for (const replica of replicas)
			demand(right >= this.#countRight(replica.slots), 'the whole slots of a log are unchanged');
		demand(right >= copy.decidedSlot, 'a slot that is called decided is right');
		for (let slot = right + 1; slot <= slots.length; slot++) {
			const vote = `${slot}/${configurationAfter(slots, slot - 1).epoch}`;
			const isTorn = applied[slot - 1]?.startsWith(slots[slot - 1]!);
			demand(isTorn || replicas.some(({votes}) => votes.has(vote)), 'no void vote is copied');
		}
	}

	/** Counts the slots at the start of a log that equal the applied ones, apart from erased texts. */
	#countRight(slots: readonly string[], erasedPositions: readonly number[] = []): number {
		const {erasedTexts, messageTexts} = this.#simulation.checker;
		const erased = [...erasedTexts, ...erasedPositions.map(position => messageTexts[position] ?? '')];
		const blank = (lines = '') =>
			erased.reduce(
				(rest, text) => rest.replace(`"${text}"`, `"${' '.repeat(Buffer.byteLength(text))}"`),
				lines,
			);
		const wrong = this.#applied.findIndex((lines, index) => blank(lines) !== blank(slots[index]));
		return wrong === -1 ? this.#applied.length : wrong;
	}
}
