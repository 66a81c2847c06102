import {expect, test} from '@jest/globals';
import {firstViewOf} from '../../../source/consensus/index.ts';
import {HandOver} from '../../../source/replication/replica/hand-over.ts';

test('a replica that has lost its vote gets no message of the chat that is decided without it', () => {
	const ids = [0, 1, 2, 3];
	const epochWith = (epoch: number, ...voters: readonly number[]) => ({
		epoch,
		voters: voters.map(id => ({id, storageId: ''})),
	});
	const replicaSet = {
		peers: ids.map(id => ({id, host: 'h', port: 1})),
		nextId: 4,
		wantedVoters: [0, 1, 3],
		allowsVoters: () => true,
	};
	const machine = {configuration: epochWith(0, 0, 1, 2), replicaSet};
	const harmless = [{type: 'heartbeat'}, {type: 'accept', view: 0}];
	const messages = [
		...harmless,
		{type: 'accept', view: firstViewOf(1)},
		{type: 'request'},
		{type: 'logEntries'},
		{type: 'compacted'},
	];
	const received = new Map<number | 'all', readonly object[]>();
	const handOver = new HandOver<{readonly type: string}>(
		machine,
		{send: (to, sent) => received.set(to, sent), broadcast: sent => received.set('all', sent)},
		() => [2, 3],
	);
	const broadcast = () => {
		received.clear();
		handOver.broadcast(messages);
		return Object.fromEntries(received);
	};
	expect(broadcast()).toEqual({all: messages});
	machine.configuration = epochWith(1, 0, 1);
	expect(broadcast()).toEqual({2: harmless, 3: messages});
	// The removal is cancelled.
	machine.replicaSet = {...replicaSet, wantedVoters: ids};
	expect(broadcast()).toEqual({all: messages});
});
