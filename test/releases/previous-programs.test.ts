import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {readFileSync, writeFileSync} from 'node:fs';
import {delimiter, join} from 'node:path';
import {expect, jest} from '@jest/globals';
import {latestLogVersion} from '../../source/chat/model/state/log-version.ts';
import {shellQuote} from '../../source/common/platform.ts';
import {type JsonProgram, Member} from '../cli/member.ts';
import {runCommand, TestDirectory, type TestProcess, waitUntil} from '../cli/test-process.ts';
import {TestIrcClient} from '../irc/irc-client.ts';
import {onCleanup} from '../support/cleanup.ts';
import {linkCheckout} from '../support/project-folder.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {TestTerminal} from '../support/terminal.ts';
import {testWithTools} from '../support/tools.ts';
import {buildRelease, obstacleTo} from './previous-release.ts';

jest.setTimeout(600_000);

const ids = [0, 1, 2];
const bots = ['clock', 'finder', 'python'];
const group = `@ann,bob,${bots.join()}`;

/** Returns the code block of a release's page that contains `part`. */
const recipeOf = (release: string, page: string, part: string): string =>
	readFileSync(join(release, 'docs', page), 'utf8')
		.match(/(?<=```\w+\n).*?(?=```)/gs)!
		.find(code => code.includes(part))!;

function startScript(release: string, member: Member, script: string, code: string, ...args: string[]): void {
	linkCheckout(member.cwd, release);
	writeFileSync(join(member.cwd, script), code);
	member.start(args, {script});
}

function startPython(release: string, {cwd, environment}: Member): void {
	const command = [process.execPath, join(release, 'cli/bin.js')].map(word => shellQuote(word)).join(' ');
	const bin = temporaryDirectory();
	writeFileSync(join(bin, 'paxos-chat'), `#!/bin/sh\nexec ${command} "$@"\n`, {mode: 0o755});
	const env = {...process.env, ...environment, PATH: `${bin}${delimiter}${process.env.PATH}`};
	const code = recipeOf(release, 'json.md', 'subprocess');
	const python = spawn('python3', ['-c', code], {cwd, env, stdio: 'ignore', detached: true});
	const exited = once(python, 'exit');
	onCleanup(() => {
		if (python.exitCode === null) process.kill(-python.pid!, 'SIGKILL');
		return exited;
	});
}

const connectionsOf = ({events}: JsonProgram) => events.filter(({type}) => type === 'connection');

testWithTools(['git', 'tar', 'python3'], obstacleTo('5e70627a'))(
	'the programs of 5e70627a keep working through an upgrade, and get no text of a group',
	async () => {
		const release = buildRelease('5e70627a');
		const oldProgram = join(release, 'cli/bin.js');
		const directory = await TestDirectory.create(1, {open: false});
		const operate = (...args: string[]) => runCommand(args, {cwd: directory.path, script: oldProgram});
		const chatLog = () => readFileSync(join(directory.path, 'data/replica-0/chat.jsonl'), 'utf8');
		await operate('secret');
		const replicas: TestProcess[] = ids.map(id => directory.start(['replica', `${id}`], oldProgram));
		await Promise.all(replicas.map(replica => replica.untilListening()));

		const admit = async (nick: string, ...flags: string[]) =>
			new Member(oldProgram).join(await operate('invite', nick), ...flags);
		const [ann, bob] = await Promise.all([admit('ann'), admit('bob')]);
		const [clock, finder, python, phone, carl] = await Promise.all([
			admit('clock', '--chat', 'clock'),
			admit('finder', '--chat', 'finder'),
			admit('python', '--chat', 'clock'),
			new Member(oldProgram).join(await ann.run(['link']), '--chat', 'notify'),
			new Member().join(await operate('invite', 'carl')),
		]);
		startScript(release, clock, 'clock.mts', recipeOf(release, 'client.md', '// clock.mts'));
		startScript(release, finder, 'finder.mts', recipeOf(release, 'client.md', '// finder.mts'));
		startPython(release, python);
		writeFileSync(join(phone.cwd, 'calls'), '');
		const notify = recipeOf(release, 'chatting.md', 'execFile');
		startScript(release, phone, 'notify.mjs', notify, 'sh', '-c', 'echo "$1" >> calls', 'sh');
		const calls = (place: string) =>
			readFileSync(join(phone.cwd, 'calls'), 'utf8').split(`carl in ${place}\n`).length - 1;
		const openScreen = () => new TestTerminal([], {...ann, program: [process.execPath, oldProgram]});
		const screen = openScreen();
		const gateway = bob.start(['irc', '--listen', '127.0.0.1:0']);
		await gateway.waitForLog(/port \d+/);
		const irc = new TestIrcClient(Number(/port (\d+)/.exec(gateway.stderr)![1]));
		irc.send('CAP REQ :batch server-time draft/chathistory', 'CAP END');
		await irc.join('bob');
		const oldJson = await ann.startJson();
		const writer = await carl.startJson('--groups');
		const messagesFrom = (nick: string, room: string) =>
			writer.events.filter(event => event.type === 'message' && event.nick === nick && event.room === room);
		await waitUntil(async () => {
			for (const text of ['!time', '!find @ann']) await writer.post({room: '#ready', text});
			await carl.run(['members']);
			return calls('#ready') > 0 && bots.every(bot => messagesFrom(bot, '#ready').length > 0);
		}, 'the first answers of all bots');

		let rounds = 0;
		/** Exchanges a message with each old program. They handle messages in order, so they are past all earlier ones. */
		async function expectAllToWork(): Promise<void> {
			const text = `round ${++rounds}`;
			for (const room of ['@ann', '@bob', '#main']) await writer.post({room, text});
			for (const bot of bots)
				await writer.post({room: `@${bot}`, text: bot === 'finder' ? '!find classified plan' : '!time'});
			await screen.waitUntil(new RegExp(text));
			await screen.type(`screen ${rounds}\r`);
			await irc.waitFor(new RegExp(`PRIVMSG bob :${text}`));
			irc.send(`PRIVMSG carl :irc ${rounds}`);
			await oldJson.post({room: '@carl', text: `json ${rounds}`});
			for (const source of ['screen', 'irc', 'json']) await writer.untilEvent({text: `${source} ${rounds}`});
			const counts = () => [calls('private'), ...bots.map(bot => messagesFrom(bot, `@${bot}`).length)];
			await waitUntil(
				() => counts().every(count => count >= rounds),
				() => `the answers in ${text}: ${counts()}`,
			);
			expect(counts()).toEqual([rounds, rounds, rounds, rounds]);
		}

		const reason = expect.stringMatching(/upgrade/);
		for (const id of ids) {
			await expectAllToWork();
			const connections = connectionsOf(writer);
			expect(await writer.ask({room: group, text: 'too early'})).toMatchObject({status: 'failed', reason});
			await writer.post({text: 'the session goes on'});
			expect(connectionsOf(writer)).toEqual(connections);
			for (const via of ['0', '2'])
				expect(await carl.run(['send', group, '--via', via, 'too early'])).toMatchObject({
					code: 1,
					stderr: reason,
				});

			expect(await replicas[id]!.stop('SIGTERM')).toMatchObject({code: 0});
			await directory.start(['replica', `${id}`]).untilListening();
			const isHealthy = async () =>
				(await operate('monitor', '--once', '--json')).stdout.startsWith('{"state":"ok"');
			await waitUntil(isHealthy, 'the votes of all replicas');
		}

		await waitUntil(
			() => chatLog().includes(`"logVersion":${latestLogVersion}`),
			'the new version of the log',
		);
		await expectAllToWork();
		const connections = connectionsOf(oldJson);
		const position = await writer.post({room: group, text: 'classified plan, xyzzy'});
		for (const request of [
			{room: group, text: '!time'},
			{room: group, text: '!find classified'},
			{replyTo: position, text: '@ann @bob xyzzy'},
			{edit: position, text: 'classified plan, xyzzy, edited'},
			{react: position, emoji: 'tada'},
		])
			await writer.post(request);
		await expectAllToWork();

		expect(await oldJson.ask({replyTo: position, text: 'blind'})).toMatchObject({status: 'failed'});
		expect(await oldJson.ask({react: position, emoji: '+1'})).toMatchObject({status: 'failed'});
		expect(await oldJson.read({text: 'xyzzy'})).toEqual([]);
		for (const filters of [{after: position - 1, by: 1}, {room: '@carl'}])
			expect(await oldJson.read(filters)).toContain(`round ${rounds}`);
		expect(connectionsOf(oldJson)).toEqual(connections);
		irc.send('CHATHISTORY LATEST carl * 100');
		await irc.waitFor(new RegExp(`batch=.* PRIVMSG bob :round ${rounds}`));
		await screen.type('/search classified\r');
		await screen.waitUntil(/no message matches/);
		await screen.dispose();
		const reopened = openScreen();
		await reopened.waitUntil(/round \d/);
		await reopened.type('/msg carl\r');
		await reopened.waitUntil(new RegExp(`json ${rounds}`));
		const outputs = [screen.rawOutput, reopened.rawOutput, irc.text, oldJson.running.stdout];
		for (const output of outputs) expect(output).not.toContain('xyzzy');
		// No bot has quoted the group.
		expect(chatLog().match(/xyzzy/g)).toHaveLength(3);
		expect(chatLog()).not.toMatch(/too early|blind/);

		// The same person's upgraded program finds what the old ones have missed.
		const upgraded = await runCommand(['export', '@bob,carl,clock,finder,python'], ann);
		expect(upgraded.stdout.match(/\d \w+(?=: )/g)!.map(each => each.slice(2))).toEqual(Array(4).fill('carl'));
	},
);
