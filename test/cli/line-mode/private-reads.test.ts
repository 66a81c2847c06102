import {expect, test} from '@jest/globals';
import {TestDirectory} from '../test-process.ts';

test('--json reads private messages only from the conversation that it names', async () => {
	const directory = await TestDirectory.create(0);
	await directory.start(['cluster']).waitForLog(/r0 running/);
	/** Sends the requests as `nick`, and resolves with the texts that each read has returned. */
	async function run(nick: string, ...requests: readonly object[]) {
		const input = requests.map(request => JSON.stringify(request)).join('\n');
		const {code, stdout, stderr} = await directory.run(['--json', '--nick', nick], input);
		expect({code, stderr}).toMatchObject({code: 0});
		const events = stdout
			.trimEnd()
			.split('\n')
			.map(line => JSON.parse(line) as {type: string; messages: ReadonlyArray<{text: string}>});
		return events.filter(({type}) => type === 'history').map(({messages}) => messages.map(({text}) => text));
	}

	await run('robot', {text: 'hello all'});
	for (const nick of ['bob', 'carol']) {
		await run(nick, {text: `from ${nick}`, room: '@robot'});
		await run('robot', {text: `to ${nick}`, room: `@${nick}`});
	}

	const reads = ['@bob', '@carol', '@dave'].map(room => ({read: {room}}));
	expect(await run('robot', ...reads)).toEqual([['from bob', 'to bob'], ['from carol', 'to carol'], []]);
	const withoutRoom = [{}, {limit: 1}, {text: 'bob'}, {from: 'bob'}].map(read => ({read}));
	expect(await run('robot', ...withoutRoom)).toEqual([['hello all'], ['hello all'], [], []]);
});
