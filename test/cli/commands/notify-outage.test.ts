import {describe, expect, test} from '@jest/globals';
import {OutageCalls, outageMs, settleMs} from '../../../cli/commands/notify/outage-calls.ts';
import {ManualClock} from '../../replication/manual-clock.ts';

const down = 'This machine cannot reach the chat';
const back = 'This machine can reach the chat again';
const stepMs = 500;

function open() {
	const clock = new ManualClock();
	const run = {
		clock,
		isWorking: true,
		outcome: true as boolean | Promise<boolean>,
		calls: [] as string[],
		texts: [] as string[],
		/** Lets time pass with the chat working or not, and returns the calls that were made meanwhile. */
		async pass(ms: number, isWorking: boolean): Promise<readonly string[]> {
			run.isWorking = isWorking;
			for (let passed = 0; passed < ms; passed += stepMs) {
				clock.advance(stepMs);
				await Promise.resolve();
			}

			return run.calls.splice(0);
		},
	};
	const outages = new OutageCalls({
		clock,
		chat: 'work',
		machine: 'pager',
		isWorking: () => run.isWorking,
		async call({sentence, text}) {
			run.calls.push(sentence);
			run.texts.push(text);
			return run.outcome;
		},
	});
	return {run, pass: run.pass, outages};
}

describe('OutageCalls', () => {
	test('calls once after five minutes, and once when the chat is back, in each outage', async () => {
		const {run, pass} = open();
		for (let outage = 0; outage < 2; outage++) {
			expect(await pass(2 * outageMs, true)).toEqual([]);
			expect(await pass(300_000, false)).toEqual([]);
			expect(await pass(stepMs, false)).toEqual([down]);
			expect(await pass(3 * outageMs, false)).toEqual([]);
			expect(await pass(settleMs, true)).toEqual([back]);
		}

		for (const text of run.texts) expect(text).toMatch(/^pager .* the chat work /);
	});

	test('counts from the start if the chat has never worked', async () => {
		expect(await open().pass(outageMs, false)).toEqual([down]);
	});

	test('does not add up short outages', async () => {
		const {pass} = open();
		for (let outage = 0; outage < 3; outage++)
			expect([await pass(outageMs - 1000, false), await pass(settleMs, true)]).toEqual([[], []]);
	});

	test('does not take a moment of health for the end of an outage', async () => {
		const {pass} = open();
		await pass(outageMs - 1000, false);
		expect(await pass(2000, true)).toEqual([]);
		expect(await pass(stepMs, false)).toEqual([down]);
		expect([await pass(2000, true), await pass(2 * outageMs, false)]).toEqual([[], []]);
	});

	test('does not count time asleep', async () => {
		const {run, pass} = open();
		await pass(outageMs / 2, false);
		run.clock.skip(8 * 3_600_000);
		expect(await pass(outageMs / 2 - 1000, false)).toEqual([]);
		expect(await pass(1000, false)).toEqual([down]);
	});

	test('repeats a failed call with growing pauses, until it succeeds', async () => {
		const {run, pass} = open();
		run.outcome = false;
		expect(await pass(outageMs, false)).toEqual([down]);
		// The pauses are 2, 4, 8 and 16 seconds.
		expect(await pass(40_000, false)).toEqual([down, down, down, down]);
		run.outcome = true;
		expect(await pass(outageMs, false)).toEqual([down]);
		run.outcome = false;
		expect(await pass(settleMs + 4000, true)).toEqual([back, back]);
		run.outcome = true;
		expect(await pass(outageMs, true)).toEqual([back]);
	});

	test('drops both calls if the first has not succeeded when the chat returns', async () => {
		const {run, pass} = open();
		run.outcome = false;
		expect(await pass(outageMs, false)).toEqual([down]);
		run.outcome = true;
		expect(await pass(3 * outageMs, true)).toEqual([]);
	});

	test.each([
		[false, []],
		[true, [back]],
	])(
		'lets a call that outlasts the outage decide: if its success is %s, %j follows',
		async (works, calls) => {
			const {run, pass} = open();
			const running = Promise.withResolvers<boolean>();
			run.outcome = running.promise;
			expect(await pass(outageMs + 10_000, false)).toEqual([down]);
			expect(await pass(2 * settleMs, true)).toEqual([]);
			run.outcome = true;
			running.resolve(works);
			expect(await pass(outageMs, true)).toEqual(calls);
		},
	);

	test('does not repeat that the chat is back while it is down again', async () => {
		const {run, pass} = open();
		await pass(outageMs, false);
		run.outcome = false;
		expect(await pass(settleMs, true)).toEqual([back]);
		run.outcome = true;
		expect(await pass(2 * outageMs, false)).toEqual([]);
		expect(await pass(settleMs, true)).toEqual([back]);
	});

	test('makes no call once it is closed', async () => {
		const {pass, outages} = open();
		outages.close();
		expect(await pass(2 * outageMs, false)).toEqual([]);
	});
});
