import {expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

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
