import {once} from 'node:events';
import {chmodSync, existsSync, readdirSync, rmSync, statSync} from 'node:fs';
import {request} from 'node:https';
import {join} from 'node:path';
import {describe, expect, jest, test} from '@jest/globals';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {defaultOptions} from '../../source/consensus/index.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {CommandError, recoverCluster} from '../../source/node/index.ts';
import {ReplicaDriver} from '../../source/replication/replica/driver.ts';
import {SocketNetwork} from '../../source/replication/wire/socket-network.ts';
import {waitUntil} from '../cli/test-process.ts';
import {Stranger} from '../listeners/stranger.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {pollUntil} from '../support/wait.ts';
import {addressOf, directory, start, startThree, untilVoting} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

describe('startNode', () => {
	test('starts again on a volume that every mount opens to its group, even if the first start failed', async () => {
		const [port] = await freePorts(1);
		const mountAndStart = (found: boolean) => {
			chmodSync(directory, 0o2770);
			return start(port!, {directory, found});
		};
		await expect(mountAndStart(false)).rejects.toThrow('holds no log yet');
		for (const found of [true, false]) await (await mountAndStart(found)).node.stop();
		expect(statSync(directory).mode & 0o777).toBe(0o700);
	});

	test('replicates a state, survives the loss of the leader, and catches it up from a snapshot', async () => {
		const {ports, nodes} = await startThree();
		const [first, second, third] = nodes;
		expect(await second.node.submit({key: 'a', value: 1})).toBeNull();
		expect(await third.node.submit({key: 'a', value: 2})).toBe(1);
		expect(await first.node.read(() => first.values().get('a'))).toBe(2);
		expect(first.node.status().leader).toBe(addressOf(ports[0]!));
		const latency = () => second.node.status().latency;
		expect(Math.min(latency().syncs.count, latency().decisions.count)).toBeGreaterThan(0);
		await waitUntil(() => addressOf(ports[0]!) in latency().roundTripsMs, 'a measured round trip');

		await first.node.stop();
		await expect(first.node.submit({key: 'a', value: 0})).rejects.toThrow('the node was stopped');
		for (let value = 1; value <= 600; value++)
			await Promise.all([second, third].map(({node}) => node.submit({key: `b${value % 7}`, value})));
		// The log has been compacted, which shows as a snapshot file.
		const files = () => readdirSync(join(directory, `${ports[1]}`, 'node'));
		// Ignore the founder's first snapshot, which stays pinned for a minute after a joining node has
		// downloaded it.
		const snapshots = () => files().filter(name => /^snapshot-\d+$/.test(name) && name !== 'snapshot-1');
		// Two snapshots exist briefly, because the older one is removed only after the newer one is written.
		await waitUntil(() => snapshots().length === 1, 'exactly one snapshot');

		const again = await start(ports[0]!, {});
		expect(await again.node.read(() => [...again.values()].sort())).toEqual([...second.values()].sort());
		expect(again.values().get('b5')).toBe(600);
	});

	test('keeps its peers connected while strangers fill the connection quota', async () => {
		const {ports, nodes} = await startThree();
		const isConnected = ({node}: (typeof nodes)[number]) =>
			Object.keys(node.status().latency.roundTripsMs).length === 2;
		await waitUntil(() => nodes.every(isConnected), 'all connections');
		const dial = jest.spyOn(SocketNetwork.prototype, 'dial');
		onCleanup(() => dial.mockRestore());
		const strangers = Array.from({length: 300}, () => new Stranger({port: ports[0]!, isEncrypted: true}));
		await pollUntil(() => strangers.some(stranger => stranger.isClosed), 'a full quota');
		for (const {node} of nodes) await node.submit({key: 'a', value: 1});
		expect(dial).not.toHaveBeenCalled();
		await Promise.all(strangers.map(stranger => stranger.leave()));
	});

	test('an exception in `apply` fails only that command', async () => {
		const [port] = await freePorts(1);
		const {node} = await start(port!, {found: true});
		await expect(node.submit({key: 'a', value: -1})).rejects.toThrow(new CommandError('-1 is negative'));
		expect(await node.submit({key: 'a', value: 1})).toBeNull();
	});

	test('a command fails if a plain `apply` returns a promise, whose rejection ends nothing', async () => {
		const [port] = await freePorts(1);
		const apply = ({value}: {value: number}) => (value === 0 ? Promise.reject(new Error('late')) : value);
		const {node} = await start(port!, {found: true, apply: apply as never});
		const refused = node.submit({key: 'a', value: 0});
		await expect(refused).rejects.toThrow(CommandError);
		await expect(refused).rejects.toThrow('`apply` cannot be async');
		expect(await node.submit({key: 'a', value: 1})).toBe(1);
	});

	test('keeps its relative directory when the working directory changes', async () => {
		const [port] = await freePorts(1);
		const original = process.cwd();
		onCleanup(() => process.chdir(original));
		const elsewhere = temporaryDirectory();
		/** Makes a call in `directory`, and leaves that before the call has finished. */
		const callAndLeave = <Result>(call: () => Result): Result => {
			process.chdir(directory);
			const result = call();
			process.chdir(elsewhere);
			return result;
		};
		const {node} = await callAndLeave(() => start(port!, {directory: 'data', found: true}));
		await node.submit({key: 'a', value: 1});
		await callAndLeave(() => node.backup('backup'));
		await node.stop();
		const options = {address: addressOf(port!), apply() {}, snapshot() {}, restore() {}, log() {}};
		await callAndLeave(() => recoverCluster({...options, from: 'backup', directory: 'recovered'}));
		expect(readdirSync(directory).sort()).toEqual(['backup', 'data', 'recovered']);
		expect(readdirSync(elsewhere)).toEqual([]);
	});

	test('an invalid address is refused before it reaches the journal, and the node can restart', async () => {
		const [port] = await freePorts(1);
		const {node} = await start(port!, {found: true});
		for (const address of [2, [addressOf(port!)], node.status().members[0]])
			await expect(node.remove(address as never)).rejects.toThrow('an address must be HOST:PORT');
		await node.submit({key: 'a', value: 1});
		await node.stop();
		const again = await start(port!, {});
		expect(await again.node.read(() => again.values().get('a'))).toBe(1);
	});

	test('a snapshot that fails is reported, and neither stops the node nor prevents a start', async () => {
		const [port] = await freePorts(1);
		const lines: string[] = [];
		let state: unknown = [];
		const options = {found: true, snapshot: () => state, log: (line: string) => lines.push(line)};
		const breakSnapshots = async ({node}: Awaited<ReturnType<typeof start>>, value: number) => {
			state = {users: [new (class User {})()]};
			await node.submit({key: 'b'.repeat(30_000), value});
			await waitUntil(() => lines.length === value, 'the warning');
		};
		const first = await start(port!, options);
		await breakSnapshots(first, 1);
		expect(lines[0]).toMatch(/^cannot take a snapshot: .*an instance of User.*the log is kept/);
		await first.node.submit({key: 'a', value: 7});
		await first.node.stop();
		state = [];
		const again = await start(port!, options);
		await breakSnapshots(again, 2);
		expect(await again.node.submit({key: 'a', value: 8})).toBe(7);
	});

	test('a read without a quorum fails with that reason, and the next one succeeds when it is back', async () => {
		const {ports, nodes} = await startThree();
		const [{node}, ...others] = nodes;
		await untilVoting(nodes[1], ports);
		for (const other of others) await other.node.stop();
		await expect(node.read(() => 1)).rejects.toThrow('cannot read: no quorum');
		expect(node.status().hasQuorum).toBe(false);
		await start(ports[1]!, {});
		await pollUntil(() => node.status().hasQuorum, 'a quorum');
		expect(await node.read(() => 1)).toBe(1);
	});

	test('a read blocked by a hole fails with that reason, and the next one succeeds once it is filled', async () => {
		// A node has no fault commands and normally fills a hole long before a read times out, so the test
		// controls its driver directly.
		const hold = jest.replaceProperty(defaultOptions, 'skipHoldTicks', 1_000_000);
		const tick = jest.spyOn(ReplicaDriver.prototype, 'tick');
		onCleanup(() => hold.restore());
		onCleanup(() => tick.mockRestore());
		const [port] = await freePorts(1);
		const {node, values} = await start(port!, {found: true});
		await node.submit({key: 'a', value: 1});
		await waitUntil(() => tick.mock.contexts.length > 0, 'a tick of the driver');
		const driver = tick.mock.contexts.at(-1) as ReplicaDriver<unknown, never>;
		const hole = node.status().slot + 1;
		driver.skip(hole);
		const submitted = node.submit({key: 'a', value: 2});
		await waitUntil(() => driver.replica.hole === hole, 'the hole');
		await expect(node.read(() => 1)).rejects.toThrow(`cannot read: slot ${hole} is a hole`);
		driver.heal();
		expect(await submitted).toBe(1);
		expect(await node.read(() => values().get('a'))).toBe(2);
	});

	test('joins although its `log` throws', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const logged = Promise.withResolvers<void>();
		const log = () => {
			logged.resolve();
			throw new Error('the log file is closed');
		};
		const founded = logged.promise.then(() => start(one, {found: true}));
		const [{node}] = await Promise.all([start(two, {join: [addressOf(one)], log}), founded]);
		expect(await node.submit({key: 'a', value: 1})).toBeNull();
	});

	test('logs why it cannot join yet', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const line = Promise.withResolvers<string>();
		const joined = start(two, {join: [addressOf(one)], log: line.resolve});
		expect(await line.promise).toMatch(
			`waiting to join the cluster at ${addressOf(one)}: connect ECONNREFUSED`,
		);
		await start(one, {found: true});
		await joined;
	});

	test('a node stops with an error if a command throws only on that node', async () => {
		const {ports, nodes} = await startThree();
		const [first, , third] = nodes;
		await third.node.stop();
		const stopped = Promise.withResolvers<Error>();
		const apply = () => {
			throw new Error('only here');
		};
		await start(ports[2]!, {apply, onStop: stopped.resolve, join: [addressOf(ports[0]!)]});
		await first.node.submit({key: 'a', value: 1});
		expect((await stopped.promise).message).toContain('`apply`');
		expect(await first.node.submit({key: 'a', value: 2})).toBe(1);
	});

	test('new storage at the address of a lost one gets its vote, and a removed node stops', async () => {
		const {ports, nodes} = await startThree();
		await nodes[0].node.submit({key: 'a', value: 1});
		await nodes[2].node.stop();
		rmSync(join(directory, `${ports[2]}`), {recursive: true});
		const replaced = await start(ports[2]!, {join: ports.slice(0, 2).map(addressOf)});
		await untilVoting(replaced, ports);
		expect(replaced.values().get('a')).toBe(1);

		const [port] = await freePorts(1);
		const stopped = Promise.withResolvers<Error>();
		await nodes[1].node.stop();
		await start(ports[1]!, {onStop: stopped.resolve});
		const fourth = await start(port!, {join: [addressOf(ports[0]!)]});
		await fourth.node.remove(addressOf(ports[1]!));
		expect((await stopped.promise).message).toContain('was removed from its cluster');
		// The removed node may learn of the decision before this one does.
		const isListed = () => fourth.node.status().members.some(({address}) => address === addressOf(ports[1]!));
		await pollUntil(() => !isListed(), 'the removal');
	});

	test('a node that is leaving refuses commands, and still serves reads', async () => {
		const {ports, nodes} = await startThree();
		const [staying, , leaving] = nodes;
		await untilVoting(leaving, ports);
		await staying.node.submit({key: 'a', value: 1});
		// The removed node keeps its vote, because the number of voters would otherwise be even.
		await staying.node.remove(addressOf(ports[2]!));
		await waitUntil(() => leaving.node.status().members.some(({isLeaving}) => isLeaving), 'the removal');
		await expect(leaving.node.submit({key: 'a', value: 2})).rejects.toThrow('was removed');
		expect(await leaving.node.read(() => leaving.values().get('a'))).toBe(1);
	});

	test('rejects unauthenticated requests and keeps running', async () => {
		const [port] = await freePorts(1);
		const {node} = await start(port!, {found: true});
		const url = `https://${addressOf(port!)}`;
		const statusOf = async (path: string, body?: string) => {
			const options = {method: body ? 'POST' : 'GET', rejectUnauthorized: false};
			const [response] = await once(request(url + path, options).end(body), 'response');
			return response.resume().statusCode;
		};
		const body = JSON.stringify({
			nonce: '1',
			join: {address: 'a:1', storageId: '0'.repeat(32), nextId: 1, version: 1},
			proof: 'guessed',
		});
		const answers = [
			statusOf('/peers/?EIO=4&transport=polling'),
			statusOf('/'),
			statusOf('/join', '{'),
			statusOf('/join', body),
		];
		expect(await Promise.all(answers)).toEqual([400, 404, 400, 403]);
		expect(await node.submit({key: 'a', value: 1})).toBeNull();
	});

	test('encrypts the connections if it gets a certificate', async () => {
		const {key, cert} = await ownCertificate(directory);
		const {nodes} = await startThree({tls: {key, cert}, secret: 's'.repeat(32)});
		await nodes[1].node.submit({key: 'a', value: 1});
		expect(await nodes[2].node.read(() => nodes[2].values().get('a'))).toBe(1);
	});
});

describe('startNode refuses', () => {
	test('an empty directory without `found` and `join`, and leaves none behind', async () => {
		const [port] = await freePorts(1);
		await expect(start(port!, {})).rejects.toThrow(
			'start the first node of a new cluster with `found: true`',
		);
		expect(existsSync(join(directory, `${port}`, 'node'))).toBe(false);
	});

	test('a directory from a different cluster than the one to join', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		await start(one, {found: true});
		await (await start(two, {found: true})).node.stop();
		await expect(start(two, {join: [addressOf(one)]})).rejects.toMatchObject(
			refusedWith('OTHER_CLUSTER', `belongs to a different cluster than ${addressOf(one)}`),
		);
	});

	test('a directory if most of its members, but not just one, now belong to another cluster', async () => {
		const {ports, nodes} = await startThree();
		const [one, two, three] = ports as [number, number, number];
		await untilVoting(nodes[2], ports);
		for (const {node} of nodes) await node.stop();
		await start(one, {directory: join(directory, 'new one'), found: true});
		await (await start(three, {join: [addressOf(one)]})).node.stop();
		await start(two, {directory: join(directory, 'new two'), join: [addressOf(one)]});
		await expect(start(three, {})).rejects.toMatchObject(
			refusedWith('OTHER_CLUSTER', 'belongs to a different cluster'),
		);
	});

	test('an address that others can reach, without a secret', async () => {
		await expect(start(1, {address: '192.0.2.1:7000', found: true})).rejects.toThrow('the same `secret`');
		await expect(start(1, {address: 'localhost', found: true})).rejects.toThrow(
			'an address must be HOST:PORT',
		);
	});

	test.each([
		[{bind: '0.0.0.0'}, '0.0.0.0 can be reached from other machines'],
		[{address: '192.0.2.1:7000', secret: ''}, 'the same `secret`'],
		[{apply: async () => 1}, '`apply` cannot be async'],
		[{snapshot: () => ({run() {}})}, 'it holds a function at .run'],
		[{secret: Promise.resolve('secret')}, '`secret` must be a string'],
		[{secret: Buffer.alloc(0)}, '`secret` must be a string'],
		[{secret: 'x'.repeat(31)}, 'at least 32 characters'],
		[{ssl: {}}, '`ssl` is not an option; did you mean tls?'],
		[{secert: ''}, 'did you mean secret?'],
		[{found: 'false'}, '`found` must be true or false'],
		[{tls: {cert: 'certificate'}}, '`tls` must have a `key` and a `cert`'],
		[{tls: {key: 'key', cert: Buffer.alloc(0)}}, '`tls` must have a `key` and a `cert`'],
		[{tls: null}, '`tls` must have a `key` and a `cert`'],
		[{onStop: 'exit'}, '`onStop` must be a function'],
		[{directory: ''}, '`directory` must be a path'],
		[{queueBytes: 0}, '`queueBytes` must be a positive number'],
		[{join: '127.0.0.1:7000'}, '`join` must be an array'],
		[{join: ['http://127.0.0.1:7000']}, 'an address must be HOST:PORT'],
	])('%j', async (options, reason) => {
		await expect(start(1, options as object)).rejects.toThrow(reason);
	});

	test('to join itself, and a certificate that the others would refuse', async () => {
		const [port] = await freePorts(1);
		await expect(start(port!, {join: [addressOf(port!)]})).rejects.toThrow('of another node');
		const other = temporaryDirectory();
		const tls = {...(await ownCertificate(directory)), ca: (await ownCertificate(other)).cert};
		await expect(start(port!, {found: true, tls})).rejects.toMatchObject(
			refusedWith('MISCONFIGURED', 'other nodes would refuse `tls.cert`'),
		);
	});

	test('another secret, a directory in use, and another address', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const first = await start(one, {found: true, secret: 'r'.repeat(32)});
		await expect(start(two, {join: [addressOf(one)], secret: 'w'.repeat(32)})).rejects.toMatchObject(
			refusedWith('MISCONFIGURED', 'different secret'),
		);
		await expect(start(two, {directory: join(directory, `${one}`), found: true})).rejects.toMatchObject(
			refusedWith('DIRECTORY_IN_USE', 'is in use'),
		);
		await first.node.stop();
		const moved = {directory: join(directory, `${one}`), secret: 'r'.repeat(32)};
		await expect(start(two, moved)).rejects.toMatchObject(
			refusedWith('MISCONFIGURED', `knows this node as ${addressOf(one)}`),
		);
	});
});
