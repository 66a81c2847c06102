import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {type ChatMessage, connect, createIdentity, readConfig} from '../../../../source/chat/index.ts';
import {TestDirectory, waitUntil} from '../../../cli/test-process.ts';
import {textOf} from '../../../source-files.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {linkCheckout} from '../../../support/project-folder.ts';

test('the resuming bot of examples/bots answers in order across a crash, and skips a message that fails', async () => {
	const directory = await TestDirectory.create(0);
	const pathOf = (name: string) => join(directory.path, name);
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	await directory.run(['join', '--chat', 'finder'], (await directory.run(['invite', 'finder'])).stdout);
	linkCheckout(directory.path);
	writeFileSync(pathOf('finder.mts'), textOf('examples/bots/finder.mts'));
	const startBot = () => directory.start([], pathOf('finder.mts'));
	const stored = () => JSON.parse(readFileSync(pathOf('finder.json'), 'utf8'));

	const received: ChatMessage[] = [];
	const answers = () => received.filter(({nick}) => nick === 'finder').map(({text}) => text);
	const client = closeAfterTest(
		await connect({
			cluster: readConfig(pathOf('cluster.json')),
			credentials: {identity: createIdentity()},
			subscribeFrom: {after: 0},
			onMessages: messages => received.push(...messages),
		}),
	);
	const ann = client.session('ann');
	const words = Array.from({length: 100}, (_, index) => `word${100 + index}`);
	for (const text of [...words, '!find what came before the first start']) await ann.submit(text);

	const first = startBot();
	// The bot crashes before it has received any message.
	await waitUntil(() => existsSync(pathOf('finder.json')), 'the first stored position');
	await first.stop('SIGKILL');
	for (const word of ['x'.repeat(101), ...words]) await ann.submit(`!find ${word}`);

	const second = startBot();
	await waitUntil(() => answers().length >= 5, 'the first answers');
	expect((await second.stop('SIGKILL')).stderr).toMatch(/skipped #\d+.*at most 100 characters/);

	const third = startBot();
	const expected = words.map(word => `ann: ${word}`);
	await waitUntil(() => answers().at(-1) === expected.at(-1), 'the last answer');
	await waitUntil(() => stored().after === received.at(-1)!.position, 'the last position');
	expect([...new Set(answers())]).toEqual(expected);
	expect(answers().length).toBeLessThanOrEqual(words.length + 1);
	expect(stored().cluster).toBe(client.clusterId);
	expect(third.stderr).toBe('');
});
