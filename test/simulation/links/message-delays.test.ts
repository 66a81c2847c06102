import {describe, expect, test} from '@jest/globals';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {defaultSettings, toCoreOptions} from '../../../source/replication/settings.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';

/**
 * These tests count the message delays that a write waits for when every replica is at a site of its own.
 * All durations are in units of simulated time. The replicas have the production settings, counted in ticks,
 * so a unit stands for a millisecond.
 */
const oneWay = 40;
const roundTrip = 2 * oneWay;
const sync = 2;
/** The longest round trip between a client and the replica at its site; see `ClientHost.delay`. */
const localRoundTrip = 6;
/**
 * The time that a write may take besides its trips between sites: two syncs, and two ticks of batching.
 * It is less than `oneWay`, so it cannot hide another message delay.
 */
const allowance = localRoundTrip + 2 * sync + 2 * unitsPerTick;
const leader = 0;

/**
 * Runs one client at each of `sites`, which pauses for less than `pause` between its writes. Returns the
 * longest time that a write took.
 */
async function slowestWrite(replicas: number, sites: readonly ReplicaId[], pause: number): Promise<number> {
	const delay = [oneWay, oneWay] as const;
	const faults = {...noFaults, messageDelay: delay, controlDelay: delay, writeDelay: [sync, sync] as const};
	const simulation = new Simulation(1, replicas, faults, toCoreOptions(defaultSettings)).start();
	// The question about a name's owner is no part of a write, and is asked once, of the local replica.
	const options = {readsCorrespondents: false};
	const clients = sites.map(
		(site, index) => new SimulatedClient(simulation, `client${index}`, [site], options),
	);
	await simulation.advance(20 * roundTrip);
	for (const client of clients) client.openSession();
	await simulation.advance(5 * roundTrip);

	const writes = 5;
	for (const client of clients) client.chat(writes, pause);
	await simulation.advance(writes * (pause + 3 * roundTrip));
	expect(simulation.leader).toBe(leader);
	for (const client of clients) expect([client.submittedCount, client.isWaiting]).toEqual([writes, false]);
	return Math.max(...clients.map(({longestWait}) => longestWait));
}

describe('a write by a single client', () => {
	test.each([
		{replicas: 3, site: leader, roundTrips: 1},
		{replicas: 3, site: 1, roundTrips: 1},
		{replicas: 3, site: 2, roundTrips: 1},
		{replicas: 5, site: leader, roundTrips: 1},
		{replicas: 5, site: 1, roundTrips: 1.5},
		{replicas: 5, site: 4, roundTrips: 1.5},
	])('takes $roundTrips round trips at site $site of $replicas', async ({replicas, site, roundTrips}) => {
		// Replicas batch their messages while they are busy, and sleep while they are idle.
		for (const pause of [1, 800]) {
			const slowest = await slowestWrite(replicas, [site], pause);
			expect(slowest).toBeGreaterThan(roundTrips * roundTrip);
			expect(slowest).toBeLessThanOrEqual(roundTrips * roundTrip + allowance);
		}
	});
});

describe('a write under load', () => {
	/** More than `windowSlots`, so that requests have to share slots. */
	const clientCount = 90;

	// The bounds are not derived: they are the measured values plus about a tick.
	test.each([
		{replicas: 3, sites: [leader], bound: 100},
		{replicas: 3, sites: [0, 1, 2], bound: 130},
		{replicas: 5, sites: [0, 1, 2, 3, 4], bound: 180},
		{replicas: 5, sites: [4], bound: 220},
	])('stays within its bound with clients at sites $sites of $replicas', async ({replicas, sites, bound}) => {
		const clientSites = Array.from({length: clientCount}, (_, index) => sites[index % sites.length]!);
		expect(await slowestWrite(replicas, clientSites, unitsPerTick)).toBeLessThanOrEqual(bound);
	});
});
