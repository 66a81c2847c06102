/** @stall-free-clock */
import {cp, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import {readSecret} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {IrcGateway} from '../../../source/irc/irc-gateway.ts';
import {TestIrcClient} from '../../irc/irc-client.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {InProcessCluster, startCluster, until} from './test-cluster.ts';

/** Sends messages from a new client, and returns its `clusterId`. */
async function say(cluster: InProcessCluster, nick: string, ...texts: readonly string[]): Promise<string> {
	const client = cluster.connect();
	const session = client.session(nick);
	for (const text of texts) expect(await session.submit(text)).toMatchObject({status: 'ok'});
	client.close();
	return client.clusterId!;
}

/** Restarts a replica with new storage and the old secret. */
async function wipe(cluster: InProcessCluster, id: number): Promise<void> {
	await cluster.stop(id);
	const data = cluster.dataDirectory(id);
	const secretFile = join(cluster.path, 'secret');
	await cp(join(data, 'secret'), secretFile);
	await rm(data, {recursive: true});
	await cluster.start(id, {secretFile});
}

async function found(cluster: InProcessCluster): Promise<void> {
	const secret = await readSecret({data: cluster.path});
	const options = {cluster: cluster.config, secret: secret!, nick: () => 'admin', timeoutMs: 1000};
	const admin = new AdminClient(options);
	await until(async () => (await admin.execute(0, {kind: 'found'})).ok, 'the founding', 20);
}

/** Replaces a chat of one replica with the one in `source`. */
async function restore(cluster: InProcessCluster, source: string): Promise<void> {
	const dataDirectory = cluster.dataDirectory(0);
	await cluster.stop(0);
	await rm(dataDirectory, {recursive: true});
	await restoreBackup({source, dataDirectory, cluster: cluster.config, log: () => {}});
	await cluster.start(0);
}

/** Asks a new gateway for history, and returns the msgid of each text. */
async function readHistory(cluster: InProcessCluster, request: string): Promise<Record<string, string>> {
	const gateway = closeAfterTest(
		new IrcGateway({cluster: cluster.config, credentials: newCredentials(), log: () => {}}),
	);
	const irc = new TestIrcClient(await gateway.listen('127.0.0.1', 0));
	irc.send('CAP REQ :batch message-tags draft/chathistory', 'CAP END');
	await irc.join(`reader${readers++}`);
	irc.send(`CHATHISTORY ${request} 50`);
	await irc.waitFor(/BATCH -\S+\r\n/);
	await gateway.close();
	const lines = irc.text.matchAll(/msgid=(\S+) \S+ PRIVMSG #main :(.*)/g);
	return Object.fromEntries(Array.from(lines, ([, id, text]) => [text, id]));
}

let readers = 0;

describe('a chat that is founded again with the old secret', () => {
	test('denies a bot that resumes from a position in the earlier chat', async () => {
		const cluster = await startCluster(0);
		const earlier = await say(cluster, 'ann', 'one');
		await wipe(cluster, 0);
		await found(cluster);
		expect(await say(cluster, 'bob', 'other one', 'other two')).not.toBe(earlier);
		const bot = cluster.connect({subscribeFrom: {after: 1, cluster: earlier}});
		await expect(bot.read({limit: 1})).rejects.toMatchObject({code: 'otherCluster'});
	});

	test('gives its id only to the waiting client that has no positions', async () => {
		const cluster = await startCluster(0);
		const earlier = await say(cluster, 'ann', 'one');
		await wipe(cluster, 0);
		const [resumed, fresh]: [unknown[], unknown[]] = [[], []];
		let isDenied = false;
		const bot = cluster.connect({
			subscribeFrom: {after: 1, cluster: earlier},
			onMessages: messages => resumed.push(...messages),
			onDenied: () => {
				isDenied = true;
			},
		});
		const newcomer = cluster.connect({
			subscribeFrom: {after: 0},
			onMessages: () => fresh.push(newcomer.clusterId),
		});
		await Promise.all([bot.untilProfile(), newcomer.untilProfile()]);
		expect(isDenied).toBe(false);
		await found(cluster);
		const later = await say(cluster, 'bob', 'other one', 'other two');
		await until(() => fresh.length > 0 && (isDenied || resumed.length > 0), 'both clients');
		expect({id: fresh[0], resumed}).toEqual({id: later, resumed: []});
	});
});

test('a bot resumes through a replica with new storage', async () => {
	const cluster = await startCluster(1);
	const id = await say(cluster, 'ann', 'one', 'two');
	await cluster.untilCaughtUp();
	await Promise.all([cluster.stop(1), cluster.stop(2)]);
	await wipe(cluster, 0);
	const texts: string[] = [];
	const bot = cluster.connect({
		subscribeFrom: {after: 1, cluster: id},
		onMessages: messages => texts.push(...messages.map(({text}) => text)),
	});
	await bot.untilProfile();
	await Promise.all([cluster.start(1), cluster.start(2)]);
	await until(() => texts.length > 0, 'the missed message');
	expect(texts).toEqual(['two']);
});

test('a restored chat keeps the msgids of its messages, and never reuses those of lost ones', async () => {
	const cluster = await InProcessCluster.create(0);
	await cluster.start(0);
	await say(cluster, 'ann', 'kept');
	const backup = join(cluster.path, 'backup');
	await cluster.stop(0);
	await cp(cluster.dataDirectory(0), backup, {recursive: true});
	await cluster.start(0);
	await say(cluster, 'bob', 'lost');
	const before = await readHistory(cluster, 'LATEST #main *');

	await restore(cluster, backup);
	await say(cluster, 'cat', 'new', 'newer');
	const after = await readHistory(cluster, 'LATEST #main *');
	expect(after.kept).toBe(before.kept);
	expect(Object.values(after)).not.toContain(before.lost);
	const textsOf = async (request: string) => Object.keys(await readHistory(cluster, request));
	expect(await textsOf(`AFTER #main msgid=${before.lost}`)).toEqual(['new', 'newer']);
	expect(await textsOf(`BEFORE #main msgid=${before.lost}`)).toEqual(['kept']);
	expect(await textsOf(`AFTER #main msgid=${after.new}`)).toEqual(['newer']);

	// The second restore knows nothing of the first.
	await restore(cluster, backup);
	await say(cluster, 'dan', 'newest');
	expect(await textsOf(`AFTER #main msgid=${after.newer}`)).toEqual(['kept', 'newest']);
});
