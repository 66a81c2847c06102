import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {GatewayRun, type GatewayStep, missedMessages} from './gateway-run.ts';
import {type DeviceName, devices, groups, people, rooms} from './model.ts';

const runs = Number(process.env.GATEWAY_RUNS ?? 60);
/**
 * How long a line may take. It is shorter while a failure is being shrunk, since most attempts then wait in
 * vain.
 */
const patienceMs = {searching: 30_000, shrinking: 1500};
const maxShrinkMs = 1000 * Number(process.env.SHRINK_SECONDS ?? 180);

const oneOf = <const Value>(...values: readonly Value[]) => fc.constantFrom(...values);
const weighted = <Value>(...choices: ReadonlyArray<readonly [number, fc.Arbitrary<Value>]>) =>
	fc.oneof(...choices.map(([weight, arbitrary]) => ({weight, arbitrary})));

/** Two devices take most of the steps, so that things happen to them more than once. */
const device = weighted<DeviceName>([1, oneOf('ann@laptop', 'owner@laptop')], [1, oneOf(...devices)]);
const addressee = fc.oneof(oneOf(...rooms, 'ann'), oneOf(...people), oneOf(...groups));
const step = weighted<GatewayStep>(
	[16, fc.tuple(oneOf('login'), device, oneOf('own', 'first'))],
	[5, fc.tuple(oneOf('login'), oneOf(...devices), oneOf(...people))],
	[10, fc.tuple(oneOf('leave'), device, oneOf('quit', 'reset', 'outage'))],
	[1, fc.tuple(oneOf('break'), device, oneOf(...devices), fc.nat(missedMessages - 1))],
	[6, fc.tuple(oneOf('join', 'part'), device, oneOf(...rooms))],
	[20, fc.tuple(oneOf('write'), oneOf(...devices), addressee)],
	[6, fc.tuple(oneOf('history'), device, addressee, oneOf(100, 1, 3))],
	[3, fc.tuple(oneOf('rename'), device)],
	[2, fc.tuple(oneOf('unlink', 'revoke'), oneOf(...devices))],
	[4, fc.tuple(oneOf('restart'), oneOf('stop', 'kill'))],
);
const repeatedStep = fc
	.tuple(step, oneOf(1, 1, 1, 1, 1, 2, 2, 8))
	.map(([each, times]) => Array.from({length: times}, () => each));
const steps = fc.array(repeatedStep, {maxLength: 60, size: 'max'}).map(groups => groups.flat());

/** A history with both notices of doubt, which some seeds would not reach. */
const doubts: GatewayStep[] = [
	['login', 'ann@laptop', 'own'],
	['login', 'bob@laptop', 'own'],
	['leave', 'ann@laptop', 'outage'],
	['write', 'bob@laptop', '#main'],
	['login', 'ann@laptop', 'own'],
	['leave', 'ann@laptop', 'outage'],
	['write', 'bob@laptop', '#main'],
	['restart', 'kill'],
];

test(
	'the gateway keeps the rules of login, privacy and delivery over random histories',
	async () => {
		const transcripts: string[] = [];
		let failedAt: number | undefined;
		const property = fc.asyncProperty(steps, async history => {
			if (failedAt !== undefined && performance.now() - failedAt > maxShrinkMs) return;
			try {
				transcripts.push(
					await GatewayRun.run(history, failedAt === undefined ? patienceMs.searching : patienceMs.shrinking),
				);
			} catch (error) {
				failedAt ??= performance.now();
				throw error;
			}
		});
		const {counterexample, errorInstance, failed} = await fc.check<[GatewayStep[]]>(property, {
			numRuns: runs,
			examples: [[doubts]],
		});
		if (failed)
			throw new Error(
				`${errorInstance}, after: ${counterexample![0].map(each => each.join(' ')).join('; ')}`,
				{cause: errorInstance},
			);
		const situations = [
			'may be repeated',
			'may not have arrived;',
			'no longer have access',
			'belongs to',
			' NICK :',
			'@group/',
		];
		expect(situations.filter(text => !transcripts.some(each => each.includes(text)))).toEqual([]);
	},
	runs * 10_000 + maxShrinkMs,
);

test('a login right after many private messages, which the gateway could not read, misses none of them', async () => {
	const writes = Array.from({length: 20}, () => ['write', 'bob@laptop', 'ann'] as const);
	await GatewayRun.run(
		[['login', 'owner@laptop', 'own'], ...writes, ['login', 'ann@laptop', 'own']],
		patienceMs.searching,
	);
});

test.each([55, 80, 149])('a break within a replay, at message %d, loses none', async lostIndex => {
	const transcript = await GatewayRun.run(
		[['break', 'ann@laptop', 'bob@laptop', lostIndex]],
		patienceMs.searching,
	);
	expect(transcript).toContain('private messages may be repeated');
});

test('a kill does not repeat a private message that the gateway could not read until its replay', async () => {
	const history: readonly GatewayStep[] = [
		['login', 'owner@laptop', 'own'],
		['write', 'bob@laptop', 'ann'],
		['login', 'ann@laptop', 'own'],
		['join', 'ann@laptop', '#ops'],
		['restart', 'kill'],
	];
	const transcript = await GatewayRun.run(history, patienceMs.searching);
	// Each of ann's two devices and bob's gets it once.
	expect(transcript.match(/:text-1\r/g)).toHaveLength(3);
});

test('a replay keeps the order of the messages that a revoked person wrote under two nicks', async () => {
	const history: readonly GatewayStep[] = [
		['rename', 'owner@laptop'],
		['write', 'owner@phone', 'ann'],
		['login', 'owner@laptop', 'first'],
		['write', 'owner@laptop', 'ann'],
		['write', 'ann@laptop', 'owner'],
		['revoke', 'owner@phone'],
		['restart', 'stop'],
	];
	await GatewayRun.run(history, patienceMs.searching);
});

test('a revoked operator returns as a new person each time', async () => {
	const revoke = ['revoke', 'owner@laptop'] as const;
	const write = ['write', 'owner@laptop', 'ann'] as const;
	await GatewayRun.run([write, revoke, write, write, revoke, write], patienceMs.searching);
});
