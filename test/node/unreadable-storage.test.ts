import {renameSync, rmSync, symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {addressOf, directory, start, startThree} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

test.each([
	['a loop of links', 'node', /node: ELOOP.*; check the symbolic links/],
	['a volume that is not mounted', 'unmounted', /node is a link to a missing file; mount/],
])('a node whose storage is behind %s does not join again', async (_name, target, message) => {
	const {ports, nodes} = await startThree();
	// A member's version is unknown until it has reported, which is beside the point.
	const members = () => nodes[0].node.status().members.map(({version: _, ...member}) => member);
	const before = members();
	const restart = () => start(ports[2]!, {join: [addressOf(ports[0]!)]});
	await nodes[2].node.stop();
	const storage = join(directory, `${ports[2]}`, 'node');
	renameSync(storage, `${storage}.aside`);
	symlinkSync(target, storage);
	await expect(restart()).rejects.toMatchObject(refusedWith('DIRECTORY_UNUSABLE', message));

	rmSync(storage);
	renameSync(`${storage}.aside`, storage);
	const {node} = await restart();
	await node.submit({key: 'a', value: 1});
	expect(members()).toEqual(before);
});
