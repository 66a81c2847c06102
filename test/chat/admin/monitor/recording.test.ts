/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {MonitorStore} from '../../../../source/chat/admin/monitor/monitor-store.ts';
import {ClusterRecorder} from '../../../../source/chat/admin/monitor/recorder.ts';
import {
	decodeRecordedLine,
	RecordedCluster,
	RecordingEncoder,
} from '../../../../source/chat/admin/monitor/recording.ts';
import {notRunning} from '../../../../source/chat/client/connection/connection-failure.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import type {Target} from '../../../../source/chat/model/state/types.ts';
import {onCleanup} from '../../../support/cleanup.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {startFakeCluster, statusOf, until} from '../../client/fake-replica.ts';
import {messageAt, placesOf} from '../../client/fixtures.ts';

const now = 1_790_000_000_000;
const replicas = placesOf('a b c');
const message = (position: number, text: string, target?: Target) =>
	messageAt(position, {text, ...(target && {target})});

/** Creates a client store and a monitor store, and a `RecordedCluster` that replays their recording. */
function record() {
	const client = new ClientStore();
	const monitor = new MonitorStore(replicas, now);
	const encoder = new RecordingEncoder();
	const lines: string[] = [];
	const cluster = new RecordedCluster();
	const write = () => {
		const line = encoder.encode(client.getSnapshot(), monitor.getSnapshot());
		if (line === undefined) return;
		lines.push(line);
		cluster.apply(decodeRecordedLine(line)!.change);
	};
	return {client, monitor, lines, cluster, write};
}

describe('a recording', () => {
	test('omits the addresses of refused clients', () => {
		const {monitor, cluster, lines, write} = record();
		const refusal = {view: 0, replica: 0, at: now, type: 'connectionRefused', network: '192.0.2.7'} as const;
		const leading = {view: 0, replica: 0, at: now, type: 'leading', fromSlot: 1, promises: 2} as const;
		monitor.onEvents([refusal, leading], now);
		write();
		monitor.onEvents([{...refusal, replica: 1, at: now + 1}], now + 1);
		write();
		expect(lines.join()).not.toContain(refusal.network);
		expect(cluster.monitor.events).toEqual([leading]);
	});

	test('reproduces the stores after each change', () => {
		const {client, monitor, cluster, lines, write} = record();
		const compare = () => {
			write();
			const {connection, entries, people, redacted, rooms, serviceState} = client.getSnapshot();
			expect(cluster.client).toMatchObject({
				...{connection, entries, people, redacted, rooms, serviceState},
			});
			expect(cluster.monitor).toEqual(JSON.parse(JSON.stringify(monitor.getSnapshot())));
		};
		compare();
		client.append(rangeOf([message(11, 'one'), message(12, 'two')]));
		for (const {id} of replicas) monitor.onStatus(statusOf(id), now + 10);
		compare();
		const event = {view: 0, replica: 0, at: now, type: 'leading', fromSlot: 1, promises: 2} as const;
		monitor.onEvents([event], now + 20);
		client.append(rangeOf([message(14, 'a topic', {room: '#ops', isTopic: true})], 12));
		client.setPeople({people: [{nick: 'bob', rooms: ['#main'], away: null}], isComplete: true});
		compare();
		monitor.onDisconnected(0, notRunning, now + 30);
		monitor.onEvents([{...event, replica: 1, view: 1}], now + 40);
		client.onServerEvent({name: 'redacted', data: [[12, 'alice']]});
		compare();
		const {length} = lines;
		write();
		expect(lines).toHaveLength(length);
		// Unchanged state is not recorded again.
		expect(lines.at(-1)).not.toContain('topic');
	});

	test('contains no private messages', () => {
		const {client, cluster, lines, write} = record();
		const secret = {room: '@bob', readers: ['b'.repeat(32)]};
		client.append(rangeOf([message(1, 'public'), message(2, 'for bob', secret)]));
		write();
		client.append(rangeOf([message(3, 'for bob, too', secret)]));
		client.append(rangeOf([message(4, 'also public')]));
		client.pending.add('c'.repeat(32), 'alice', 'for bob, not sent yet', {room: '@bob'});
		client.setReadMarks([['@bob', 2]]);
		write();
		expect(lines.join()).not.toContain('bob');
		expect(cluster.client.messages.map(({text}) => text)).toEqual(['public', 'also public']);
	});

	test('follows the deletion of its latest message', () => {
		const {client, cluster, write} = record();
		client.append(rangeOf([message(1, 'hunter2')]));
		write();
		client.append(rangeOf([message(2, '', {reference: {kind: 'delete', position: 1}})]));
		write();
		expect(cluster.client.messages[0]).toMatchObject({text: '', isDeleted: true});
	});

	test('begins with the latest messages only', () => {
		const {client, cluster, write} = record();
		client.append(rangeOf(Array.from({length: 1000}, (_, index) => message(index + 1, `${index + 1}`))));
		write();
		const {entries} = cluster.client;
		expect(entries.slice(0, 2)).toEqual([
			{omitted: 'unloaded', first: 1, position: 800},
			message(801, '801'),
		]);
	});

	test('is rejected if damaged, or written by another version or program', () => {
		const {lines, write} = record();
		write();
		const [line = ''] = lines;
		for (const [from, to] of [
			['"recording":1', '"recording":2'],
			['"state":"connecting"', '"state":"sleeping"'],
			['"replicas":[', '"replicas":[null,'],
			['"isConnected":false', '"isConnected":0'],
			[/^\[\d+/, '[-1'],
			[/\]$/, ''],
			[/.*/, 'null'],
		] as const) {
			expect(line).toMatch(from);
			expect([to, decodeRecordedLine(line.replace(from, to))]).toEqual([to, undefined]);
		}
	});
});

test('the recorder follows a cluster, and gives late viewers the current state', async () => {
	const {cluster, chat, replicas} = await startFakeCluster(3);
	chat.add('alice', 'before');
	const lines: string[] = [];
	const recorder = new ClusterRecorder({cluster}, line => lines.push(line));
	onCleanup(() => recorder.close());
	const textsOf = (texts: readonly string[]) => {
		const recorded = new RecordedCluster();
		for (const line of texts) recorded.apply(decodeRecordedLine(line)!.change);
		return recorded.client.messages.map(({text}) => text);
	};
	const isRecorded = (text: string) => lines.some(line => line.includes(`"${text}"`));
	await until('the first message is there', () => isRecorded('before'));
	const count = lines.length;
	const beginning = recorder.begin();
	expect(textsOf([beginning])).toEqual(['before']);
	chat.add('bob', 'later');
	for (const replica of replicas) replica.publish(chat.messages.slice(1));
	await until('the second message is there', () => isRecorded('later'));
	expect(textsOf([beginning, ...lines.slice(count)])).toEqual(['before', 'later']);
});
