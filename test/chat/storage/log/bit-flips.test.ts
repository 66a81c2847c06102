import {existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {isDeepStrictEqual} from 'node:util';
import {expect, jest, test} from '@jest/globals';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {requestFunctions} from '../../../../source/chat/model/state/requests.ts';
import type {Request} from '../../../../source/chat/model/state/types.ts';
import {UserError} from '../../../../source/common/errors.ts';
import {defaultOptions, Replica} from '../../../../source/consensus/index.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {testSeed} from '../../../support/seed.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {createSampleReplica, openJournalLengths, replaceDirectory, startStorage} from './sample-replica.ts';

/** Number of bits to flip, for example BIT_FLIPS=2000. */
const flipCount = Number(process.env.BIT_FLIPS ?? 200);
jest.setTimeout(120_000 + flipCount * 100);

const peers = [1, 2].map(peer => ({storageId: String(peer).repeat(32), durableRecords: 5}));

type StartResult = {
	/** Everything that was recovered, except the votes. */
	readonly state: readonly unknown[];
	readonly votes: readonly string[];
	readonly entries: readonly string[];
	/** The recorded journal length of each peer, in records. */
	readonly lengths: readonly number[];
	/** True if the journal ended with a torn write. */
	readonly isTorn: boolean;
	readonly warnings: readonly string[];
};

/**
 * Runs a replica's recovery, up to the point where it would serve messages. Throws a UserError if it refuses
 * to start.
 */
async function start(dataDirectory: string): Promise<StartResult> {
	let replica!: Replica<Request>;
	const storage = await startStorage(dataDirectory, 0, async ({entries, chat, chatLog}) => {
		for (const _ of chatLog.marks) await chatLog.checkNext();
		const options = {...defaultOptions, id: 0, storageId: '0'.repeat(32)};
		const {appliedSlot: slot, configuration} = chat;
		replica = new Replica(options, requestFunctions, entries, {slot, configuration});
		for (const decision of replica.step({type: 'tick', now: 0}).decisions) {
			const {logText} = chat.apply(decision.slot, decision.value);
			await new Promise<void>(resolve => chatLog.append(logText, chat.end, resolve));
		}
	});
	const {paths, chat, entries, journalLengths, logged} = storage;
	const warnings = logged.filter(line => !line.startsWith('discarded a torn write'));
	return {
		state: [
			paths.clusterId,
			paths.storageId,
			replica.view,
			chat.state(),
			readFileSync(paths.chatLog, 'utf8'),
		],
		votes: [...replica.acceptor.accepted.values()].map(vote => JSON.stringify(vote)),
		entries: entries.map(entry => JSON.stringify(entry)),
		lengths: peers.map(({storageId}) => journalLengths.of(storageId)),
		isTorn: warnings.length < logged.length,
		warnings,
	};
}

/**
 * Creates a replica's files in `data`. Returns the names of the non-empty ones, the result of an undamaged
 * start, and `restore`, which undoes all changes.
 */
async function createFiles(isKilled: boolean) {
	const [original, data] = [temporaryDirectory(), temporaryDirectory()];
	const {journalLengths} = await createSampleReplica(original, 0, 40, [10, 20], isKilled);
	const lengths = await openJournalLengths(journalLengths);
	for (const peer of peers) lengths.update(peer);
	await lengths.save();
	const hasContent = (path: string) => statSync(path).isFile() && readFileSync(path).some(byte => byte !== 0);
	const names = readdirSync(original, {recursive: true, encoding: 'utf8'}).filter(name =>
		hasContent(join(original, name)),
	);
	const restore = () => replaceDirectory(original, data);
	restore();
	return {data, names, restore, healthy: await start(data)};
}

/**
 * The effect of damage on startup:
 * - 'silent' is the bug: the replica starts with missing or wrong data, and no warning.
 * - 'warned': the replica warns, and has all its data.
 * - 'rewritten': the chat log was truncated and rebuilt from the journal.
 * - 'forgotten': only the peers' journal lengths were lost, and the peers will report them again.
 */
type Outcome = 'refused' | 'warned' | 'harmless' | 'rewritten' | 'forgotten' | 'cut as a torn end' | 'silent';

async function outcomeOf(data: string, name: string, healthy: StartResult): Promise<Outcome> {
	const path = join(data, name);
	const before = existsSync(path) ? readFileSync(path) : undefined;
	// Verify first, because a start repairs files.
	const {ok} = await verifyStorage(data).catch(error => {
		if (!(error instanceof UserError)) throw error;
		return {ok: false};
	});
	try {
		const {state, votes, entries, lengths, isTorn, warnings} = await start(data);
		if (!isDeepStrictEqual(lengths, healthy.lengths)) {
			const isKnown = before === undefined || warnings.some(line => line.includes('was reset'));
			return isKnown && lengths.every(length => length === 0) ? 'forgotten' : 'silent';
		}

		const isComplete = isDeepStrictEqual(state, healthy.state);
		if (isComplete && isDeepStrictEqual(votes, healthy.votes)) {
			const isUnchanged = before !== undefined && readFileSync(path).equals(before);
			return name.endsWith('chat.jsonl') && !isUnchanged ? 'rewritten' : 'harmless';
		}

		if (warnings.length > 0) return isComplete ? 'warned' : 'silent';
		// Only the entries of the last record may be missing.
		const isShorter = entries.every((entry, index) => entry === healthy.entries[index]);
		const isLast = isShorter && healthy.entries.length - entries.length <= 2;
		return isTorn && isLast && ok ? 'cut as a torn end' : 'silent';
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		return 'refused';
	}
}

test('a missing file prevents startup, unless its data can be recovered', async () => {
	const {data, names, restore, healthy} = await createFiles(false);
	const outcomes: Record<string, Outcome> = {};
	for (const name of names) {
		restore();
		rmSync(join(data, name));
		outcomes[name] = await outcomeOf(data, name, healthy);
	}
	// These three files are expendable: the snapshot is only a cache of the chat log, peers report their
	// journal lengths again, and the process file only describes the previous process.
	const {
		'replica-0/snapshot': withoutCache,
		'replica-0/peers': withoutLengths,
		'replica-0/process': withoutProcess,
		...others
	} = outcomes;
	expect([withoutCache, withoutLengths, withoutProcess]).toEqual(['harmless', 'forgotten', 'harmless']);
	for (const name of ['meta', 'chat.jsonl']) expect(others[`replica-0/${name}`]).toBe('refused');
	expect(new Set(Object.values(others))).toEqual(new Set(['refused']));
});

test.each([
	{how: 'closed', isKilled: false},
	{how: 'killed', isKilled: true},
])(
	`no flipped bit goes undetected in the files of a $how replica, in ${flipCount / 2} trials`,
	async ({isKilled}) => {
		const {data, names, restore, healthy} = await createFiles(isKilled);
		for (const file of ['secret', 'meta', 'peers', 'snapshot', 'chat.jsonl', '.segment'])
			expect(names.some(name => name.endsWith(file))).toBe(true);
		const random = new Random(testSeed + (isKilled ? 0 : 1));
		const outcomes: Partial<Record<Outcome, number>> = {};
		const silent: string[] = [];
		for (let flip = 0; flip < flipCount / 2; flip++) {
			restore();
			const name = names[flip % names.length]!;
			const content = readFileSync(join(data, name));
			const at = random.below(content.findLastIndex(byte => byte !== 0) + 1);
			const bit = random.below(8);
			content[at]! ^= 1 << bit;
			writeFileSync(join(data, name), content);
			const outcome = await outcomeOf(data, name, healthy);
			outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
			if (name.endsWith('chat.jsonl')) expect(['refused', 'rewritten']).toContain(outcome);
			if (outcome === 'silent') silent.push(`${name}: bit ${bit} of byte ${at}`);
		}

		expect(silent).toEqual([]);
		expect(outcomes.refused).toBeGreaterThan(flipCount / 8);
		if (process.env.BIT_FLIPS) process.stderr.write(`${JSON.stringify(outcomes)}\n`);
	},
);
