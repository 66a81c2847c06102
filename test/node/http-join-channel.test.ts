import {expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {HttpJoinChannel} from '../../source/node/http-join-channel.ts';
import {createSystemEnvironment} from '../../source/replication/index.ts';
import {onCleanup} from '../support/cleanup.ts';

test('a node whose replica has not started yet is not mistaken for a different program', async () => {
	const [port] = (await freePorts(1)) as [number];
	const channel = new HttpJoinChannel({address: `127.0.0.1:${port}`});
	const {network} = await createSystemEnvironment({httpServer: channel.httpServer});
	await channel.listen(async () => ({status: 503, body: '{}'}));
	onCleanup(() => network.close());
	const {promise, resolve} = Promise.withResolvers<unknown>();
	const listener = {onStep() {}, onOpen() {}, onBytes() {}, onEvent() {}, onClose() {}, onError: resolve};
	const connection = network.dial({id: 0, host: '127.0.0.1', port}, 1, listener);
	onCleanup(() => connection.close());
	expect(await promise).toEqual({kind: 'unreachable', text: 'is not ready yet'});
});
