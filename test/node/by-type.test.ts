import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {byType, startNode} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {addressOf, directory} from './fixtures.ts';

/** Compiles only if the two types are the same. `npm run types` checks this file. */
function expectType<Expected>() {
	return <Actual>(
		actual: Actual,
		..._proof: [Actual, Expected] extends [Expected, Actual] ? [] : [never]
	): Actual => actual;
}

test('byType passes each command to its handler, and `submit` has the result type of that handler', async () => {
	const [port] = await freePorts(1);
	let jobs: string[] = [];
	const added: string[] = [];
	const node = await startNode({
		directory: join(directory, 'queue'),
		address: addressOf(port!),
		found: true,
		apply: byType({
			add: ({job}: {job: string; options?: {isUrgent?: boolean}}) => jobs.push(job),
			take: () => jobs.shift(),
			stamp: (_command, {slot}) => ({slot}),
		}),
		snapshot: () => jobs,
		restore: state => (jobs = state),
		onApplied(event) {
			if (event.type === 'command' && event.command.type === 'add') added.push(event.command.job);
		},
	});
	onCleanup(() => node.stop());
	expect(expectType<number>()(await node.submit({type: 'add', job: 'mail'}))).toBe(1);
	expect(expectType<string | undefined>()(await node.submit({type: 'take'}))).toBe('mail');
	expect(expectType<{slot: number}>()(await node.submit({type: 'stamp'}))).toEqual({
		slot: node.status().slot,
	});
	expect(added).toEqual(['mail']);
	// @ts-expect-error: there is no such handler.
	await expect(node.submit({type: 'toString'})).rejects.toThrow('there is no command of the type "toString"');
	await node.submit({type: 'add', job: 'mail', options: {isUrgent: true}});
	// @ts-expect-error: an optional field is misspelled.
	await node.submit({type: 'add', job: 'mail', option: {}});
	// @ts-expect-error: a nested field is misspelled.
	await node.submit({type: 'add', job: 'mail', options: {isUrgent: true, urgent: true}});
	// @ts-expect-error: the field belongs to another command.
	await node.submit({type: 'take', job: 'mail'});
	for (const command of [{type: 'add', job: 'mail'}, {type: 'take'}] as const)
		expectType<number | string | undefined>()(await node.submit(command));
	// @ts-expect-error: the job is missing.
	await node.submit({type: 'add'});
});

test('byType refuses an async handler', () => {
	expect(() => byType({add() {}, async pay() {}})).toThrow('the handler `pay` cannot be async');
});
