import {describe, expect, jest, test} from '@jest/globals';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import {noOp} from '../../../../source/consensus/index.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {recoverJournal} from '../../../../source/replication/journal/recovery.ts';
import {createDisk, LoneReplica, paths} from './lone-replica.ts';

const voters = [0, 1, 2].map(id => ({id, storageId: String(id).repeat(32)}));
const values = [{...noOp, next: {epoch: 0, voters}}, noOp];

describe('a checkpoint of ChatFiles', () => {
	test("collects the new journal's entries only once it can be started, without delaying votes", async () => {
		const disk = await createDisk();
		const promised: number[] = [];
		const lone = await LoneReplica.start(disk, {
			onSent(messages) {
				for (const message of messages) if (message.type === 'promise') promised.push(message.view);
			},
		});
		const {replica, state} = lone.chat;
		lone.receive(0, {type: 'logEntries', fromSlot: 1, values: values.slice(0, 1), deliveredSlot: 1});
		await lone.settle();
		/** Creating new segments blocks until `allow` is called. */
		const {promise: isAllowed, resolve: allow} = Promise.withResolvers<void>();
		const {create} = disk;
		disk.create = path => (path.includes('.segment') ? isAllowed.then(() => create(path)) : create(path));
		const toEntries = jest.spyOn(replica.core, 'toEntries');
		replica.requestCheckpoint();
		await lone.settle();
		expect(toEntries).toHaveBeenCalledTimes(1);

		// The journal segment for the second checkpoint is not ready yet, so the promise goes into the current
		// segment.
		lone.receive(0, {type: 'logEntries', fromSlot: 2, values: values.slice(1), deliveredSlot: 2});
		replica.requestCheckpoint();
		await lone.settle();
		lone.receive(2, {type: 'prepare', view: 2, fromSlot: 3});
		await lone.settle();
		expect(promised).toEqual([2]);
		expect(toEntries).toHaveBeenCalledTimes(1);
		allow();
		await lone.settle();
		await replica.stop();
		expect(await recoverJournal(disk, chatValues, paths.journal)).toMatchObject({
			start: state.end,
			entries: [{type: 'view', view: 2}],
		});
	});

	test('does not call back or start a new journal after the replica has stopped', async () => {
		const disk = await createDisk();
		const {replica, state} = (await LoneReplica.start(disk)).chat;
		const done = jest.fn();
		replica.machine.storage.append(state.apply(1, noOp).logText, state.end, done);
		replica.requestCheckpoint();
		await replica.stop();
		expect((await recoverJournal(disk, chatValues, paths.journal)).start).toEqual(logStart);
		expect(done).not.toHaveBeenCalled();
	});
});
