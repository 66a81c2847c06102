import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {mkdirSync, symlinkSync, writeFileSync} from 'node:fs';
import {delimiter, dirname, join, resolve} from 'node:path';
import {text} from 'node:stream/consumers';
import {expect} from '@jest/globals';
import {decodeInvitation} from '../../source/chat/model/people/invitation.ts';
import {waitUntil} from '../cli/test-process.ts';
import {textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

const [section = ''] =
	/^## Running on several machines$[\s\S]*?^### /m.exec(textOf('docs/operating.md')) ?? [];
const [, clusterJson = ''] = /^```json$([\s\S]*?)^```$/m.exec(section) ?? [];
const commands = Array.from(section.matchAll(/^(\w+)\$ (.+)$/gm), ([, machine, line]) => [machine!, line!]);

const machines = ['ant', 'bee', 'cat', 'bob', 'eve'];
const network = createNamespaces(machines.map(name => `${name}.example.org`));
/** The parent of the machines' home directories. */
const root = temporaryDirectory();

const overSsh = (host: string, line: string): string =>
	`(cd ../${host} && ${network!.commandPrefix(machines.indexOf(host)).join(' ')} ${line})`;

/**
 * Starts a shell command on a machine. Both `ip` and the shell exec the program, so signals reach it
 * directly.
 */
function start(machine: string, line: string) {
	const command = `exec ${line.replace(/ssh (\w+) (.*)/, (_, host, remote) => overSsh(host, remote))}`;
	const [program = '', ...args] = [...network!.commandPrefix(machines.indexOf(machine)), 'sh', '-c', command];
	const home = join(root, machine);
	const path = [join(root, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
	const child = spawn(program, args, {cwd: home, env: {HOME: home, PATH: path}});
	onCleanup(async () => {
		if (child.exitCode !== null || child.signalCode !== null) return;
		child.kill('SIGTERM');
		await once(child, 'close');
	});
	return child;
}

async function run(machine: string, line: string, input = '') {
	const child = start(machine, line);
	// A program that fails early does not read its input.
	child.stdin.on('error', () => {}).end(input);
	const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
	if (child.exitCode === null) await once(child, 'close');
	return {line, code: child.exitCode, stdout, stderr};
}

testWithTools(['ip'], network ? undefined : 'this user is not allowed to create network namespaces')(
	'people join and chat from their own machines with the commands in docs/operating.md',
	async () => {
		for (const name of [...machines, 'bin']) mkdirSync(join(root, name));
		symlinkSync(resolve('cli/bin.js'), join(root, 'bin', 'paxos-chat'));
		writeFileSync(join(root, 'ant', 'cluster.json'), clusterJson);
		const invitations = new Map<string, string>();
		let logs = '';
		for (const [machine = '', line = ''] of commands) {
			if (line.startsWith('paxos-chat cluster')) {
				let log = '';
				start(machine, line).stderr.on('data', chunk => {
					log += String(chunk);
					logs += String(chunk);
				});
				await waitUntil(() => log.includes('running: Ctrl+C stops'), `the replica on ${machine}:\n${log}`);
				continue;
			}

			const isChat = line === 'paxos-chat';
			const result = await run(machine, line, isChat ? `hello from ${machine}\n` : invitations.get(machine));
			expect(result).toMatchObject({line, code: 0});
			if (isChat) expect(result.stdout).toContain(` ${machine}: hello from ${machine}\n`);
			const [, invited] = /^paxos-chat invite (\w+)$/.exec(line) ?? [];
			if (invited !== undefined) invitations.set(invited, result.stdout);
		}

		expect([...invitations.keys()]).toEqual(['bob', 'eve']);
		expect(await run('eve', 'paxos-chat', 'still here\n')).toMatchObject({code: 0});
		// Bob's membership has been revoked.
		expect(await run('bob', 'paxos-chat', 'and I?\n')).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('ask for a new one'),
		});
		for (const line of invitations.values())
			expect(logs).not.toContain(decodeInvitation(line.trim()).invitation.word);
	},
);
