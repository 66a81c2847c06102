import {describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

/**
 * Starts a chat of three replicas, of which the first skips these slots. Durations are simulated
 * milliseconds.
 */
async function startChat(skip: readonly number[] = []) {
	const simulation = new Simulation(1, 3, noFaults, {checksClients: false, skipHoldTicks: 12_000}).start(
		skip,
	);
	const wait = (ms: number) => simulation.advance(ms / msPerUnit);

	async function until(isTrue: () => boolean): Promise<void> {
		for (let ms = 0; !isTrue() && ms < 30_000; ms += 20) await wait(20);
		expect(isTrue()).toBe(true);
	}

	function join(nick: string) {
		const host = simulation.clientNetwork.addHost(nick);
		const texts: string[] = [];
		const client = new Client({
			cluster: simulation.cluster,
			subscribeFrom: 'now',
			credentials: {identity: host.newIdentity(), secret: clusterSecret},
			environment: host.environment,
			onMessages: messages => texts.push(...messages.map(({text}) => text)),
		});
		const session = client.session(nick);
		async function say(text: string): Promise<void> {
			void session.submit(text);
			await until(() => texts.includes(text));
		}

		return {host, client, session, texts, say};
	}

	await wait(1000);
	return {simulation, join, until, wait};
}

describe("a subscription from 'now'", () => {
	test('omits a message that its first replica lacks, and gets those after the outage', async () => {
		const {simulation, join, until, wait} = await startChat();
		const amy = join('amy');
		await amy.say('first');
		simulation.crash(2);
		await amy.say('old');
		for (const id of [0, 1]) simulation.crash(id);
		simulation.machines[2]!.start();
		await wait(1000);
		const bot = join('bot');
		await wait(3000);
		for (const id of [0, 1]) simulation.machines[id]!.start();
		await amy.say('new');
		await until(() => bot.texts.includes('new'));
		expect(bot.texts).toEqual(['new']);
	});

	test('gets the messages that were decided before it reached a replica', async () => {
		const {join, until, wait} = await startChat();
		const amy = join('amy');
		await amy.say('old');
		const bot = join('bot');
		bot.host.restrictTo([]);
		await wait(2000);
		await amy.say('new');
		bot.host.restrictTo([0, 1, 2]);
		await until(() => bot.texts.includes('new'));
		expect(bot.texts).toEqual(['new']);
	});

	test("reports a hole in which it starts, and then gets its own message and another client's", async () => {
		const {simulation, join, until, wait} = await startChat([12]);
		const amy = join('amy');
		for (let count = 0; count < 20; count++) void amy.session.submit('old');
		await until(() => amy.client.store.connection.cause?.code === 'hole');
		const bot = join('bot');
		void bot.session.submit('own');
		await until(() => bot.client.store.connection.cause?.code === 'hole');
		void join('bob').session.submit('other');
		await wait(500);
		expect(bot.texts).toEqual([]);
		simulation.crash(0);
		await until(() => bot.texts.includes('own') && bot.texts.includes('other'));
	});
});
