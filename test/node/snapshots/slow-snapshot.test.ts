/** @stall-free-clock */
import {join} from 'node:path';
import {expect, jest, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {pollUntil} from '../../support/wait.ts';
import {directory, start} from '../fixtures.ts';

test('a node logs each snapshot that blocks it for more than half a second, with its size', async () => {
	const [port] = await freePorts(1);
	const lines: string[] = [];
	let isSlow = false;
	let blockedMs = 0;
	const now = performance.now.bind(performance);
	const clock = jest.spyOn(performance, 'now').mockImplementation(() => now() + blockedMs);
	onCleanup(() => clock.mockRestore());
	const {node} = await start(port!, {
		found: true,
		log: line => lines.push(line),
		snapshot() {
			blockedMs += isSlow ? 510 : 490;
			if (!isSlow) return [];
			return 'x'.repeat(300_000);
		},
	});
	const reports = () => lines.filter(line => line.startsWith('a snapshot of'));
	await node.backup(join(directory, 'fast'));
	expect(reports()).toEqual([]);

	isSlow = true;
	await node.backup(join(directory, 'slow'));
	expect(reports()).toEqual([expect.stringMatching(/of 0\.3 MB blocked this node for \d+ ms/)]);
	await node.submit({key: 'x'.repeat(30_000), value: 1});
	await pollUntil(() => reports().length > 1, 'the report of a checkpoint');
});
