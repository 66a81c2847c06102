/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import {Monitor} from '../../../source/chat/admin/monitor/monitor.ts';
import {currentLeader} from '../../../source/screen/cluster-view.ts';
import {UserActions} from '../../../source/screen/user-actions.ts';
import {InProcessCluster} from '../../chat/server/test-cluster.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {pollUntil} from '../../support/wait.ts';

function unavailable(): never {
	throw new Error('not needed for a skip');
}

/** Connects a screen's actions to three idle replicas. `next` is their next free slot. */
async function startChat() {
	const cluster = await InProcessCluster.create(1);
	await Promise.all([0, 1, 2].map(id => cluster.start(id, {hasFaultInjection: true})));
	const credentials = await cluster.operator();
	const client = cluster.connect({credentials});
	const {store: monitor} = closeAfterTest(new Monitor({cluster: cluster.config, credentials}));
	const admin = closeAfterTest(
		new AdminClient({cluster: cluster.config, secret: credentials.secret!, nick: () => 'ta'}),
	);
	const session = client.session('ta');
	const answers: string[] = [];
	const actions = new UserActions({
		client,
		session,
		dispatch: event => 'text' in event && answers.push(`${event.text}`),
		faults: {monitor, restartAll: unavailable, send: (id, command) => admin.execute(id, command)},
		startLoad: unavailable,
	});
	const leader = () => currentLeader(monitor.getSnapshot()).id!;
	const untilDecided = (slot: number) =>
		pollUntil(() => (monitor.replica(leader())?.status?.decided ?? 0) >= slot, `slot ${slot}`);
	await session.open();
	await untilDecided(session.progress.slot);
	const sent: Array<Promise<void>> = [];
	const messages = () => cluster.messages([...cluster.servers.keys()][0]!);
	return {
		messages,
		rename: (nick: string) => actions.perform({type: 'rename', nick}),
		next: session.progress.slot + 1,
		untilDecided,
		untilHole: (slot: number) =>
			pollUntil(() => client.store.getSnapshot().serviceState?.hole === slot, 'the hole'),
		say: (text: string) => void sent.push(actions.perform({type: 'say', text, target: undefined})),
		async skip(slot: number | null) {
			await actions.perform({type: 'fault', fault: {kind: 'skip', slot}});
			return answers.at(-1);
		},
		/** Stops the leader, and resolves with the slots of the messages once they are all in the log. */
		async failOver() {
			await cluster.stop(leader());
			await Promise.all(sent);
			await pollUntil(() => messages().length === sent.length, 'the chat log');
			return Object.fromEntries(messages().map(({text, slot}) => [text, slot]));
		},
	};
}

describe('/skip', () => {
	test.concurrent('skips the next slot, also on the advice for a past one', async () => {
		const {next, skip, say, untilHole, failOver} = await startChat();
		expect(await skip(next - 1)).toContain(`the next free slot is ${next}`);
		expect(await skip(next)).toContain(`skips slot ${next}:`);
		expect(await skip(next)).toContain(`a proposal or a skip; the next free slot is ${next + 1}`);
		say('one');
		await untilHole(next);
		say('two');
		expect(await failOver()).toEqual({one: next + 1, two: next + 2});
	});

	test.concurrent('lets no message overtake a queued one', async () => {
		const {next, skip, say, untilHole, failOver} = await startChat();
		await skip(null);
		say('one');
		say('two');
		await untilHole(next + 1);
		say('three');
		expect(Object.keys(await failOver())).toEqual(['one', 'two', 'three']);
	});

	for (const when of ['before', 'behind'])
		test.concurrent(`keeps a nick that was chosen ${when} the hole`, async () => {
			const {next, skip, say, rename, untilHole, failOver, messages} = await startChat();
			const hole = when === 'before' ? next + 2 : next + 1;
			await skip(hole);
			if (when === 'before') await rename('prof');
			say('one');
			await untilHole(hole);
			if (when === 'behind') void rename('prof');
			say('two');
			await failOver();
			expect(messages().at(-1)).toMatchObject({nick: 'prof', text: 'two'});
		});

	test.concurrent('makes a second hole with a second client', async () => {
		const {next, skip, say, untilHole, untilDecided, failOver} = await startChat();
		expect(await skip(next + 1)).toContain(`skips slot ${next + 1}:`);
		say('one');
		await untilHole(next + 1);
		expect(await skip(null)).toContain(`skips slot ${next + 3}:`);
		say('two');
		await untilDecided(next + 4);
		expect(await failOver()).toEqual({one: next + 2, two: next + 4});
	});
});
