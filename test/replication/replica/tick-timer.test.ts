import {expect, test} from '@jest/globals';
import {defaultOptions} from '../../../source/consensus/default-options.ts';
import {TickTimer} from '../../../source/replication/replica/tick-timer.ts';
import {CoreHarness, heartbeat, request} from '../../consensus/core-harness.ts';

const tickMs = 10;

/** A follower whose time comes from a TickTimer, and one that gets every tick at its time. */
class TwoFollowers {
	readonly sleeping = new CoreHarness(1, defaultOptions);
	readonly awake = new CoreHarness(1, defaultOptions);
	#now = 0;
	/** How often the process was woken. */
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

	/** The process is stopped for so long. */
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

test('an idle replica is woken for its heartbeats, and does the same as if it were woken for each tick', () => {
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
	// Nobody leads any more.
	followers.pass(200);
	expect(followers.sleeping.replica.status().isSuspecting).toBe(true);
	expectSame();
});

test('a pause of the process does not count', () => {
	const followers = new TwoFollowers();
	for (let round = 0; round < 20; round++) followers.pass(30).happen(hearLeader);
	followers.pause(60_000);
	expect(followers.sleeping.replica.status().isSuspecting).toBe(false);
});

test('ticks keep their rate, although timers are a little late', () => {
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
