/** @stall-free-clock */
import {once} from 'node:events';
import {type AddressInfo, connect, type Socket} from 'node:net';
import {expect, test} from '@jest/globals';
import {
	createReplicaHttpServer,
	scheduleHandshakes,
} from '../../../../../source/chat/server/endpoint/sockets/http-server.ts';
import {WorkScheduler} from '../../../../../source/chat/server/endpoint/work-scheduler.ts';
import {networksOf} from '../../../../../source/common/sockets/local-address.ts';
import {systemHost} from '../../../../../source/replication/index.ts';
import {onCleanup} from '../../../../support/cleanup.ts';
import {testWithAddresses} from '../../../../support/tools.ts';

async function start(count: number, scheduler?: WorkScheduler) {
	const {httpServer, quota} = createReplicaHttpServer({untrusted: count, total: 1000});
	if (scheduler) scheduleHandshakes(httpServer, scheduler);
	await once(httpServer.listen(0, '127.0.0.1'), 'listening');
	onCleanup(() => httpServer.close().closeAllConnections());
	const accepted: Socket[] = [];
	httpServer.on('connection', socket => accepted.push(socket));
	const dial = (localAddress: string) => {
		const socket = connect({
			port: (httpServer.address() as AddressInfo).port,
			host: '127.0.0.1',
			localAddress,
		});
		onCleanup(() => socket.destroy());
		return socket.on('error', () => {});
	};
	const open = async (localAddress = '127.0.0.1') => {
		const socket = dial(localAddress);
		await Promise.all([once(httpServer, 'connection'), once(socket, 'connect')]);
		return socket;
	};
	return {dial, open, quota, accepted};
}

test('evicts the oldest unauthenticated connection to admit a new one', async () => {
	const {open, quota, accepted} = await start(3);
	const known = await open();
	quota.free(accepted[0]!);
	const oldest = await open();
	const others = [await open(), await open(), await open()];
	await once(oldest, 'close');
	expect([known, ...others].map(({destroyed}) => destroyed)).toEqual([false, false, false, false]);
});

testWithAddresses('evicts from the network with the most connections', async () => {
	const {open} = await start(4);
	const honest = await open('127.0.0.2');
	const idle: Socket[] = [];
	for (let count = 0; count < 4; count++) idle.push(await open());
	await once(idle[0]!, 'close');
	expect(honest.destroyed).toBe(false);
});

test('closes the connection after a plain request', async () => {
	const {open} = await start(3);
	const socket = await open();
	const answer = once(socket, 'data');
	socket.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\n\r\n');
	expect(String(await answer)).toMatch(/^HTTP\/1.1 404 /);
	await once(socket, 'close');
});

test.each([
	['10.1.2.3', ['10.1.2.3']],
	['::ffff:10.1.2.3', ['10.1.2.3']],
	['2001:db8:1:234:3:4:5:6', ['2001:db8:1::/48', '2001:db8:1:200::/56', '2001:db8:1:234::/64']],
	['2001:db8::6', ['2001:db8:0::/48', '2001:db8:0:0::/56', '2001:db8:0:0::/64']],
	['::1', ['0:0:0::/48', '0:0:0:0::/56', '0:0:0:0::/64']],
	['', ['']],
])('networksOf(%j) is %j', (address, networks) => {
	expect(networksOf(address)).toEqual(networks);
});

testWithAddresses('schedules handshakes fairly across networks', async () => {
	const scheduler = new WorkScheduler(systemHost.clock, async () => {});
	const {dial} = await start(1000, scheduler);
	const answered: string[] = [];
	const ask = async (localAddress: string) => {
		const socket = dial(localAddress);
		socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
		await once(socket, 'data');
		answered.push(localAddress);
	};
	// Stall the scheduler until all connections have arrived.
	scheduler.add(['10.0.0.1'], () => {}, 1000);
	await Promise.all([...Array.from({length: 20}, () => ask('127.0.0.1')), ask('127.0.0.2')]);
	expect(answered.indexOf('127.0.0.2')).toBeLessThan(10);
});
