import {setFlagsFromString} from 'node:v8';
import {runInNewContext} from 'node:vm';
import {expect, test} from '@jest/globals';
import {SessionTable} from '../../../../source/chat/model/state/session-table.ts';

test('does not leak memory when a session is reused', () => {
	const sessions = new SessionTable(10);
	const session = {
		session: 1,
		nonce: '',
		nick: 'ann',
		writer: {kind: 'person', person: 'ann', device: 'ann', nameKey: 'ann', standing: 'open'} as const,
	};
	const writeOften = () => {
		for (let sequence = 1; sequence <= 200_000; sequence++)
			sessions.use('a', {
				...session,
				isRegular: true,
				sequence,
				position: sequence,
				slot: sequence,
				denial: null,
			});
		sessions.evict();
		return usedMemory();
	};
	const before = writeOften();
	expect(writeOften() - before).toBeLessThan(2_000_000);
});

function usedMemory(): number {
	setFlagsFromString('--expose-gc');
	runInNewContext('gc')();
	return process.memoryUsage().heapUsed;
}
