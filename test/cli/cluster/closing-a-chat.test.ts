import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {runCommand, TestDirectory} from '../test-process.ts';

/** Sets the key "open" in cluster.json. */
function setOpen({path}: Pick<TestDirectory, 'path'>, open: boolean): void {
	const config = join(path, 'cluster.json');
	writeFileSync(config, JSON.stringify({...JSON.parse(readFileSync(config, 'utf8')), open}));
}

describe('a running chat that admits guests', () => {
	const warning = /^warning: cluster.json closes the chat, .* restart all replicas$/m;

	test('makes `invite` and `revoke` warn between its closing in cluster.json and its restart', async () => {
		const chat = await TestDirectory.create(0);
		await chat.run(['--leave-running']);
		const silence = {code: 0, stderr: expect.not.stringContaining('warning')};
		expect(await chat.run(['invite', 'ann'])).toMatchObject(silence);
		setOpen(chat, false);
		for (const command of ['invite', 'revoke'])
			expect(await chat.run([command, 'bob'])).toMatchObject({
				code: 0,
				stderr: expect.stringMatching(warning),
			});
		await chat.run(['restart', '0']);
		expect(await chat.run(['invite', 'cy'])).toMatchObject(silence);
	});

	test('makes them warn until its last replica has restarted', async () => {
		const chat = await TestDirectory.create(1);
		await chat.run(['--leave-running']);
		setOpen(chat, false);
		await chat.run(['restart', '0']);
		for (const command of ['invite bob', 'revoke bob --via 0'])
			expect(await chat.run(command.split(' '))).toMatchObject({
				code: 0,
				stderr: expect.stringMatching(warning),
			});
	});

	test('causes no warning with the configuration of a joined chat', async () => {
		const chat = await TestDirectory.create(0, {tls: true});
		await chat.run(['secret']);
		await chat.run(['--leave-running']);
		const options = {cwd: chat.path, environment: {XDG_DATA_HOME: join(chat.path, 'share')}};
		const {stdout: input} = await chat.run(['invite', 'ann']);
		await runCommand(['join', '--chat', 'work'], {...options, input});
		// With network addresses, the joined configuration would be closed by default.
		setOpen({path: join(chat.path, 'share/paxos-chat/chats/work')}, false);
		expect(await runCommand(['invite', 'bob', '--chat', 'work'], options)).toMatchObject({
			code: 0,
			stderr: expect.not.stringContaining('warning'),
		});
	});
});
