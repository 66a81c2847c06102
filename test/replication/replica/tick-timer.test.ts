import {expect, test} from '@jest/globals';
import {defaultOptions} from '../../../source/consensus/default-options.ts';
import {TickTimer} from '../../../source/replication/replica/tick-timer.ts';
import {CoreHarness, heartbeat, request} from '../../consensus/core-harness.ts';

const tickMs = 10;

/**
 * Two followers given the same inputs: one is driven by a `TickTimer`, and the other gets every tick on time.
 */
class TwoFollowers {
	readonly sleeping = new CoreHarness(1, defaultOptions);
	readonly awake = new CoreHarness(1, defaultOptions);
	#now = 0;
	/** The number of times that the timer has woken the sleeping follower. */
	wakes = 0;
	#alarm: {readonly at: number; readonly run: () => void} | undefined;
	readonly #timer = new TickTimer({
		tickMs,
		now: () => this.#now,
		schedule: (run, ms) => {
			this.#alarm = {at: this.#now + ms, run};
			return () => {
				this.#alarm = undefined;
			};
		},
		tick: () => this.sleeping.tick(),
		nextDueTick: () => this.sleeping.replica.nextDueTick,
		onDue: () => this.wakes++,
	});

	constructor() {
		this.#timer.start();
		this.awake.tick();
	}

	pass(ticks: number): this {
		for (let tick = 0; tick < ticks; tick++) {
			this.#now += tickMs;
			this.awake.tick();
			this.#ring();
		}

		return this;
	}

	/** Simulates suspending the process for `ms` milliseconds. */
	pause(ms: number): this {
		this.#now += ms;
		this.#ring();
		return this;
	}

	happen(event: (core: CoreHarness) => void): this {
		this.#timer.beforeInput();
		event(this.sleeping);
		this.#timer.afterInput();
		event(this.awake);
		return this;
	}

	#ring() {
		if (this.#alarm && this.#alarm.at <= this.#now) this.#alarm.run();
	}
}

const hearLeader = (core: CoreHarness) => core.receive(0, heartbeat(0, {isLeading: true}));

test('an idle replica wakes only for heartbeats, and behaves as if it woke for every tick', () => {
	const followers = new TwoFollowers();
	const expectSame = () => {
		expect(followers.sleeping.replica.fingerprint()).toEqual(followers.awake.replica.fingerprint());
		expect(followers.sleeping.takeOutput()).toEqual(followers.awake.takeOutput());
	};
	for (let round = 0; round < 20; round++) {
		followers.pass(30).happen(hearLeader);
		expectSame();
	}

	followers.wakes = 0;
	for (let round = 0; round < 10; round++) followers.pass(30).happen(hearLeader);
	expect(followers.wakes).toBeLessThan(12);
	expectSame();
	followers.pass(17).happen(core => core.submit(request(1)));
	expectSame();
	followers.pass(1);
	expectSame();
	// The leader goes silent.
	followers.pass(200);
	expect(followers.sleeping.replica.status().isSuspecting).toBe(true);
	expectSame();
});

test('a process pause does not make a follower suspect the leader', () => {
	const followers = new TwoFollowers();
	for (let round = 0; round < 20; round++) followers.pass(30).happen(hearLeader);
	followers.pause(60_000);
	expect(followers.sleeping.replica.status().isSuspecting).toBe(false);
});

test('ticks keep their rate even though timers fire slightly late', () => {
	let now = 500;
	let alarm = {at: 0, run: () => {}};
	let ticks = 0;
	new TickTimer({
		tickMs,
		now: () => now,
		schedule(run, ms) {
			alarm = {at: now + ms + 0.7, run};
			return () => {};
		},
		tick: () => ticks++,
		nextDueTick: () => 1,
		onDue: () => {},
	}).start();
	for (; alarm.at < 10_500; alarm.run()) now = alarm.at;
	expect(ticks).toBe(1000);
});
