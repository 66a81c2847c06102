import {expect, test} from '@jest/globals';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';

/**
 * These tests generate random networks in which a hub has bidirectional links to f other replicas, and every
 * other directed link works with a given probability. Clients of the hub and its neighbours must be served,
 * and the view must stabilize.
 */
const seeds = Array.from({length: Number(process.env.PARTIAL_SEEDS ?? 1)}, (_, index) => index + 1);
/** Upper bounds on a client's wait in ticks, and on the number of view changes per 800 ticks. */
const maxWaitTicks = 300;
const maxViewChanges = 6;

async function runPartiallyConnected(seed: number, n: number, density: number): Promise<string | undefined> {
	const simulation = new Simulation(seed, n).start();
	const {random, links, ids} = simulation;
	const order = [...ids].map(id => ({id, at: random.next()})).sort((a, b) => a.at - b.at);
	const star = order.slice(0, Math.floor(n / 2) + 1).map(({id}) => id);
	const clients = star.map((id, index) => new SimulatedClient(simulation, `client${index}`, [id]));
	await simulation.advance(600);
	for (const client of clients) client.chat(Number.POSITIVE_INFINITY, 100 + random.below(1500));
	await simulation.advance(1000);
	const hub = star[0]!;
	links.connectOnly(...star.slice(1).map(id => [hub, id] as const));
	for (const a of ids) for (const b of ids) if (random.chance(density)) links.restore([a], [b]);

	await simulation.advance(6000);
	for (const client of clients) client.longestAnsweredWait = 0;
	let changes = 0;
	let {highestView} = simulation;
	for (let slice = 0; slice < 400; slice++) {
		await simulation.advance(20);
		if (simulation.highestView !== highestView) changes++;
		highestView = simulation.highestView;
	}

	const slowest = Math.max(...clients.map(({longestWait}) => longestWait)) / unitsPerTick;
	const where = `seed ${seed}, hub ${hub}, star ${star}`;
	if (slowest > maxWaitTicks) return `${where}: a client waits ${slowest} ticks`;
	return changes > maxViewChanges ? `${where}: the view changes ${changes} times` : undefined;
}

for (const n of [3, 5, 7]) {
	test.each([0, 0.2, 0.5, 0.8])(
		`serves a hub and its neighbours, n=${n}, other links with probability %d`,
		async density => {
			for (const seed of seeds) expect(await runPartiallyConnected(seed, n, density)).toBeUndefined();
		},
	);
}
