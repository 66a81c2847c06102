/**
 * The sizes at which storage, transfer and backup start a new block, page or segment, each with a test that
 * crosses it with multi-byte text. ASCII would hide a confusion of bytes with characters, or a character that
 * is cut in two. Tests may shrink the settings marked with *.
 *
 *   size       constant                                        test
 *   8-10 Mi *  segmentBytes (journal)                          replication/journal/journal
 *   256 Ki     initialBytes (record-buffer)                    replication/journal/journal
 *   4 Mi       maxReusedBytes (record-buffer)                  replication/journal/journal
 *   256 Ki     chunkLength (checksummed-json)                  replication/disk/checksummed-json
 *   500 items  sliceLength (checksummed-json)                  replication/disk/checksummed-json
 *   1 Mi       blockBytes (journal-values)                     chat/admin/backup/restore
 *   1 Mi       Output (copy-chat)                              chat/admin/backup/restore
 *   1 Mi       targetPacketLength (packet-codec)               chat/model/protocol/peer-codec
 *   2 Ki       tlsRecordBytes (tls-records)                    chat/server/encryption
 *   500 items  pageMessages (client-store)                     chat/client/store
 *   500 items  pageMessages (irc/history)                      irc/history
 *   256 Ki     partBytes (irc/delivery)                        irc/irc-gateway
 *   200 items  pageMessages (subscriptions)                    chat/server/endpoint/subscriptions
 *   256 Ki     pageBytes (subscriptions)                       chat/server/endpoint/subscriptions
 *   256 Ki *   pageBytes (current-messages)                    chat/storage/log/current-messages
 *   64 Ki      chunkBytes (log-file, kept-file)                here
 *   64 Ki      markBytes (chat-log)                            here
 *   8 Mi *     checkpointBytes (chat-machine)                  here
 *   16 Mi *    snapshotBytes (node-machine)                    here
 *   128 Ki     batchBytes (batching, learner, acceptor)        here
 *   2-256 Ki   pageBytes (log-fetcher, node-machine)           here
 *   256 Ki     pageBytes (chat-log, log-reader)                here
 *   1-128 Ki   PageSize (client)                               here
 *   128 Ki     maxSubmitBytes (connection)                     here
 *   256 Ki     windowBytes (pending-requests)                  here
 */
import {describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {defaultSettings} from '../../../source/replication/settings.ts';
import {SimulatedNodes} from '../../node/simulated-nodes.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';

/** More than a megabyte. The lengths vary, so that boundaries fall inside characters. */
const texts = Array.from({length: 300}, (_, index) => `${index} ${textOfBytes(3700 + index)}`);

/** Lets the pages of a transfer grow to their largest size. */
const fastLinks = {...noFaults, bandwidth: 1_000_000, messageDelay: [1, 1]} as const;

/** Expects each text exactly once. A failure lists indices, since a diff would be too long to read. */
function expectTexts(actual: readonly string[]): void {
	expect(actual.map(text => texts.indexOf(text)).sort((a, b) => a - b)).toEqual([...texts.keys()]);
}

function connect(
	{clientNetwork, cluster}: Simulation,
	via: number,
	options: Partial<ClientOptions> = {},
): Client {
	const host = clientNetwork.addHost('10.0.0.1');
	host.restrictTo([via]);
	const credentials = {identity: host.newIdentity(), secret: clusterSecret};
	return new Client({cluster, credentials, environment: host.environment, via, ...options});
}

/** Starts a chat, and posts all texts at once while replica 2 is cut off. */
async function startChat(checkpointBytes = Number.POSITIVE_INFINITY): Promise<Simulation> {
	const {batchBytes, batchRequests, queueRequests} = defaultSettings;
	const options = {batchBytes, batchRequests, queueRequests, sessions: texts.length, checksClients: false};
	const simulation = new Simulation(1, 3, {...fastLinks, checkpointBytes}, options).start();
	await simulation.until(() => simulation.leader !== undefined);
	simulation.links.isolate(2);
	const client = connect(simulation, 0);
	await simulation.result(
		Promise.all(texts.map(text => client.session('zoë').submit(text, {room: '#运维组'}))),
	);
	client.close();
	return simulation;
}

/** Subscribes at a replica, and expects to receive all texts. */
async function expectTextsAt(simulation: Simulation, id: number): Promise<void> {
	const received: string[] = [];
	connect(simulation, id, {
		subscribeFrom: {after: 0},
		onMessages: page => received.push(...page.map(({text}) => text)),
	});
	await simulation.until(() => received.length >= texts.length);
	expectTexts(received);
}

describe('a megabyte of multi-byte text', () => {
	test.each([
		['decided values', undefined],
		['the chat log', 500_000],
	])('reaches a lagging replica in pages of %s', async (_source, checkpointBytes) => {
		const simulation = await startChat(checkpointBytes);
		simulation.links.rejoin(2);
		await expectTextsAt(simulation, 2);
	});

	test('reaches a lagging leader in pages of a promise', async () => {
		const simulation = await startChat();
		simulation.crash(0);
		simulation.links.messageFaults.push(
			{type: 'prepare', from: 1, to: 2, effect: 'always lost'},
			{type: 'logEntries', from: 1, to: 2, effect: 'always lost'},
		);
		simulation.links.rejoin(2);
		await expectTextsAt(simulation, 2);
	});

	test('is read in pages from a chat log that was deleted and written back', async () => {
		const simulation = await startChat();
		const {disk, paths} = simulation.machines[0]!;
		disk.displace(paths.chatLog, 'deleted');
		await simulation.result(
			new Promise<void>(resolve => {
				simulation.onLogLine = (_id, line) => line.includes('was deleted or replaced') && resolve();
			}),
		);
		await expectTextsAt(simulation, 0);
		const messages = await simulation.result(
			connect(simulation, 0).read({after: 0, by: 1, limit: texts.length}),
		);
		expectTexts(messages.map(({text}) => text));
	});

	test('reaches a new node in pages of a snapshot', async () => {
		const world = new SimulatedNodes(2);
		world.faults = fastLinks;
		const lists: string[][] = [[], []];
		const optionsOf = (id: number) => ({
			snapshotBytes: 500_000,
			apply: (text: unknown) => lists[id]!.push(text as string),
			snapshot: () => lists[id],
			restore(list: unknown) {
				lists[id] = list as string[];
			},
		});
		const [founder] = await world.startCluster(1, optionsOf);
		await world.result(Promise.all(texts.map(text => founder!.submit(text))));
		await world.start(1, optionsOf(1));
		await world.until(() => lists[1]!.length >= texts.length);
		expectTexts(lists[1]!);
	});
});
