import {once} from 'node:events';
import {rmSync} from 'node:fs';
import {join} from 'node:path';
import {connect} from 'node:tls';
import {expect, jest, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {deriveCredentials} from '../../source/node/joining/credentials.ts';
import {onCleanup} from '../support/cleanup.ts';
import {addressOf, directory, start, startThree} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

function setVariables(variables: NodeJS.ProcessEnv): void {
	const replaced = jest.replaceProperty(process, 'env', {...process.env, ...variables});
	onCleanup(() => replaced.restore());
}

test('a node without a secret encrypts, and admits only those who have the key of its account', async () => {
	const [one, two] = (await freePorts(2)) as [number, number];
	await start(one, {found: true});
	const socket = connect({host: '127.0.0.1', port: one, rejectUnauthorized: false});
	await once(socket, 'secureConnect');
	socket.destroy();
	setVariables({XDG_DATA_HOME: join(directory, 'other account')});
	await expect(start(two, {join: [addressOf(one)]})).rejects.toMatchObject(
		refusedWith('MISCONFIGURED', 'different secret'),
	);
});

test('a relative XDG_DATA_HOME is ignored', async () => {
	const {key} = await deriveCredentials({});
	setVariables({XDG_DATA_HOME: 'relative'});
	expect((await deriveCredentials({})).key).toEqual(key);
});

test('a founder that has lost its directory does not found a second cluster', async () => {
	const {ports, nodes} = await startThree();
	await nodes[1].node.submit({key: 'a', value: 1});
	await nodes[0].node.stop();
	rmSync(join(directory, `${ports[0]}`), {recursive: true});
	await expect(start(ports[0]!, {found: true})).rejects.toMatchObject(
		refusedWith('OTHER_CLUSTER', 'replace `found` with `join`'),
	);
	const {node} = await start(ports[0]!, {join: [addressOf(ports[1]!)]});
	expect(await node.submit({key: 'a', value: 2})).toBe(1);
});

test("a node with a member's address replaces neither a running member nor a stopped one", async () => {
	const {ports, nodes} = await startThree();
	const slip = {directory: join(directory, 'new'), bind: '127.0.0.2', join: [addressOf(ports[0]!)]};
	await expect(start(ports[2]!, slip)).rejects.toMatchObject(
		refusedWith('MISCONFIGURED', 'a running member already has the address'),
	);
	await nodes[2].node.stop();
	const waiting = new AbortController();
	const log = (line: string) => waiting.abort(line);
	await expect(start(ports[2]!, {...slip, log, signal: waiting.signal})).rejects.toThrow(
		'only once it answers there',
	);
	expect(nodes[0].node.status().members.map(({isLeaving}) => isLeaving)).toEqual([false, false, false]);
});
