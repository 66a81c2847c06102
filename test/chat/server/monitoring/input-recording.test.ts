import {appendFileSync, existsSync, readFileSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {InputRecorder, replayInputs} from '../../../../source/chat/server/monitoring/input-recording.ts';
import {requestFunctions} from '../../../../source/chat/state/requests.ts';
import type {ChatInput} from '../../../../source/chat/state/types.ts';
import {Replica} from '../../../../source/consensus/index.ts';
import {TestDirectory} from '../../../cli/test-process.ts';
import {options as coreOptions, firstVoters, request, value} from '../../../consensus/core-harness.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';

const directory = temporaryDirectory();
let files = 0;
let path = '';
beforeEach(() => {
	path = join(directory, `${++files}.trace`);
});

const options = {
	...coreOptions,
	id: 1,
	storageId: '1'.repeat(32),
	holeTimeoutTicks: Number.POSITIVE_INFINITY,
};
const snapshot = {slot: 0, configuration: firstVoters(3)};
const tick: ChatInput = {type: 'tick', now: 1};
const accept = (text: string): ChatInput => ({
	type: 'messages',
	now: 1,
	from: 0,
	messages: [{type: 'accept', view: 0, slot: 1, value: value({...request(1), text})}],
});

const fail = (text: string) => {
	throw new Error(text);
};

/** Records a run with these inputs. Returns the message of the error that ended it, if any. */
function record(...inputs: readonly ChatInput[]): string | undefined {
	const recorder = new InputRecorder(path, fail);
	const replica = new Replica(options, requestFunctions, [], snapshot);
	const observe = recorder.startRun(options, [], snapshot);
	try {
		for (const input of inputs) observe(input, () => replica.step(input));
		return undefined;
	} catch (error) {
		return (error as Error).message;
	} finally {
		recorder.close();
	}
}

const linesOf = (file = path) => readFileSync(file, 'utf8').split('\n').slice(0, -1);
const rewrite = (lines: readonly string[]) => writeFileSync(path, lines.map(line => `${line}\n`).join(''));

describe('replay reports the line of a difference', () => {
	beforeEach(() => {
		record(tick, accept('one'), tick, tick);
	});

	test('in an output', async () => {
		const lines = linesOf();
		lines[2] = lines[2]!.replace(/"digest":"\w/, '"digest":"-');
		rewrite(lines);
		expect(await replayInputs(path)).toMatchObject({ok: false, difference: {line: 3}, steps: 2});
		expect((await replayInputs(path)).difference!.text).toMatch(
			/^messages: the output -\w{15} was recorded, now it is /,
		);
	});

	test('in an input, detected through its output', async () => {
		rewrite(linesOf().map(line => line.replace('"text":"one"', '"text":"two"')));
		expect(await replayInputs(path)).toMatchObject({ok: false, difference: {line: 3}});
	});

	test('in the initial state', async () => {
		rewrite(linesOf().map(line => line.replace('"id":1', '"id":0')));
		expect(await replayInputs(path)).toMatchObject({ok: false, replica: {id: 0}});
	});
});

test('records a violated invariant, and replays it', async () => {
	expect(record(accept('one'), accept('two'))).toMatch(/^invariant violated: R3/);
	expect(await replayInputs(path)).toMatchObject({
		ok: true,
		broken: {line: 3, text: expect.stringMatching(/^invariant violated: R3/)},
	});
	rewrite(linesOf().map(line => line.replace('"two"', '"one"')));
	expect(await replayInputs(path)).toMatchObject({ok: false, difference: {line: 3}});
});

test('records an infinite hole timeout', async () => {
	record(tick);
	expect(JSON.parse(linesOf()[0]!)).toMatchObject({options: {holeTimeoutTicks: 'never'}});
	expect(await replayInputs(path)).toMatchObject({ok: true, steps: 1});
});

describe('the recording of a killed process', () => {
	test('ends in a torn line, which replay skips and reports, and the next run starts on a new line', async () => {
		record(tick, accept('one'), tick);
		writeFileSync(path, readFileSync(path, 'utf8').slice(0, -7));
		expect(await replayInputs(path)).toMatchObject({ok: true, steps: 2, torn: [4]});
		record(tick, tick);
		expect(await replayInputs(path)).toMatchObject({ok: true, lives: 2, steps: 4, torn: [4]});
	});

	test('is refused if another line is damaged', async () => {
		record(tick, accept('one'), tick);
		const lines = linesOf();
		lines[2] = lines[2]!.slice(3);
		rewrite(lines);
		await expect(replayInputs(path)).rejects.toThrow(
			`${path}: line 3 is damaged, so the lines after it cannot be replayed`,
		);
	});
});

describe('replay refuses', () => {
	test.each([
		['', 'is not a recording: its first line does not start a run'],
		[
			'{"input":{"type":"tick","now":1},"digest":"0"}\n',
			'is not a recording: its first line does not start a run',
		],
		['hello\nworld\n', 'is not a recording'],
		['[]\nnull\n7\n', 'is not a recording'],
		[
			'{"trace":3,"options":{},"snapshot":{"slot":0,"configuration":{"epoch":-1,"voters":[]}},"entries":[7]}\n',
			'line 1: a replica cannot start from this',
		],
	])('%j: %s', async (text, why) => {
		writeFileSync(path, text);
		await expect(replayInputs(path)).rejects.toThrow(why);
	});

	test('a missing file', async () => {
		await expect(replayInputs(path)).rejects.toThrow(`cannot read ${path}: ENOENT`);
	});
});

test('refuses to record to a directory', () => {
	expect(() => new InputRecorder(directory, () => {})).toThrow(`cannot record to ${directory}: EISDIR`);
});

test('creates a file that only its owner can read', () => {
	record(tick);
	expect(statSync(path).mode & 0o777).toBe(0o600);
});

(existsSync('/dev/full') ? test : test.skip)(
	'stops recording when the disk is full, and the replica continues',
	() => {
		const logged: string[] = [];
		const recorder = new InputRecorder('/dev/full', text => logged.push(text));
		const replica = new Replica(options, requestFunctions, [], snapshot);
		const observe = recorder.startRun(options, [], snapshot);
		for (const input of [tick, accept('one')])
			expect(observe(input, () => replica.step(input))).toBeDefined();
		expect(logged).toEqual(['stopped recording to /dev/full: ENOSPC: no space left on device, write']);
	},
);

test('replays a replica process that was killed and restarted', async () => {
	const testDirectory = await TestDirectory.create(0);
	const args = ['replica', '0', '--trace', 'r0.trace'];
	const first = testDirectory.start(args);
	await first.waitForLog(/is listening on/);
	expect(await testDirectory.run(['--nick', 'ada'], 'one\ntwo\n')).toMatchObject({code: 0});
	await first.stop('SIGKILL');
	appendFileSync(join(testDirectory.path, 'r0.trace'), '{"input":{"ty');
	const second = testDirectory.start(args);
	await second.waitForLog(/leads from slot/);
	// Once this message is decided, so is every slot that the first run left undecided.
	expect(await testDirectory.run(['--nick', 'bob'], 'three\n')).toMatchObject({code: 0});
	expect(await second.stop('SIGTERM')).toMatchObject({code: 0});
	const result = await replayInputs(join(testDirectory.path, 'r0.trace'));
	expect(result).toMatchObject({
		ok: true,
		lives: 2,
		torn: [expect.any(Number)],
		replica: {role: 'leader'},
	});
	expect(result.replica!.delivered).toBeGreaterThanOrEqual(5);

	const {code, stdout} = await testDirectory.run(['replay', 'r0.trace']);
	expect(code).toBe(0);
	expect(stdout).toMatch(
		/^line \d+ is incomplete because its process was killed: skipped\nr0: leader in view 1/,
	);
	expect(stdout).toMatch(/ok: \d+ inputs in 2 runs, every output as recorded\n$/);
	expect(await testDirectory.run(['replay', 'cluster.json'])).toMatchObject({
		code: 1,
		stderr:
			'paxos-chat: cluster.json is not a recording: its first line does not start a run; record one with replica --trace\n',
	});
});
