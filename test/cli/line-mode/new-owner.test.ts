import {expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory} from '../test-process.ts';
import {Person} from './person.ts';

test('a new --json process sends a newcomer nothing that was meant for the former owner of a name', async () => {
	const directory = await TestDirectory.create(0);
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	/** Sends the messages as `nick`, and resolves with the reason for each failure, or `ok`. */
	async function send(nick: string, ...messages: readonly object[]) {
		const input = messages.map(message => JSON.stringify(message)).join('\n');
		const {stdout} = await directory.run(['--json', '--nick', nick], input);
		const events = stdout
			.trimEnd()
			.split('\n')
			.map(line => JSON.parse(line) as {type: string; reason: string | null});
		return events.filter(({type}) => type === 'result').map(({reason}) => reason ?? 'ok');
	}

	const toAnn = (text: string) => ({text, room: '@ann'});
	await send('ann', {text: 'hello'});
	expect(await send('bob', toAnn('for the first ann'))).toEqual(['ok']);
	await directory.run(['revoke', 'ann']);
	const {stdout: invitation} = await directory.run(['invite', 'ann', '--force']);
	const environment = {XDG_CONFIG_HOME: `${directory.path}/new`, XDG_DATA_HOME: `${directory.path}/new`};
	await runCommand(['join'], {cwd: temporaryDirectory(), environment, input: invitation});

	const declined = expect.stringContaining('"!new"');
	expect(await send('bob', toAnn('secret'), {text: 'public'})).toEqual([declined, 'ok']);
	expect(await send('bob', toAnn('!new'), toAnn('welcome'))).toEqual(['ok', 'ok']);
	expect(await send('bob', toAnn('after a restart'))).toEqual(['ok']);
});

test('line mode sends a newcomer nothing after a rename, a replacement and a restore', async () => {
	const directory = await TestDirectory.create(0);
	const startCluster = () => directory.start(['cluster']).waitForLog(/leads from slot/);
	async function open(nick: string) {
		const person = new Person(directory.path, `--nick ${nick}`);
		await person.waitUntil(new RegExp(`you are ${nick}`));
		return person;
	}

	await startCluster();
	const [bob, ann] = [await open('bob'), await open('ann')];
	await bob.ask('/msg ann for the first ann', /#1 .*for the first ann/);
	await bob.ask('/quit', /\[exit 0\]/);
	await ann.ask('/nick anna', /anna/);
	await ann.ask('/quit', /\[exit 0\]/);
	await directory.run(['revoke', 'anna']);
	const {stdout: invitation} = await directory.run(['invite', 'anna', '--force']);
	const environment = {XDG_CONFIG_HOME: `${directory.path}/new`, XDG_DATA_HOME: `${directory.path}/new`};
	const joined = await runCommand(['join'], {cwd: temporaryDirectory(), environment, input: invitation});
	expect(joined.code).toBe(0);
	for (const args of [['backup', 'copy'], ['stop'], ['restore', 'copy', '--replace']])
		expect(await directory.run(args)).toMatchObject({code: 0});
	await startCluster();

	// Bob has never used the name anna.
	const returned = await open('bob');
	await returned.ask('/msg anna secret', /your message: .*"!new"/);
	await returned.ask('!new', /#2 /);
	await returned.ask('welcome', /#3 .*welcome/);
});
