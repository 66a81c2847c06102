import {spawn} from 'node:child_process';
import {appendFileSync, existsSync, readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {binCommand, TestDirectory, type TestProcess, waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {Tmux} from '../support/tmux.ts';
import {testWithTools} from '../support/tools.ts';
import {TestIrcClient} from './irc-client.ts';

/** Runs these tests concurrently, each with its own cluster, since they mostly wait for their IRC clients. */
const testWithClients = (...tools: readonly string[]) => testWithTools(tools, undefined, test.concurrent);

async function startReplicas(f: number) {
	const directory = await TestDirectory.create(f);
	await directory.start(['cluster']).waitForLog(new RegExp(`r${2 * f} running`));
	return {
		directory,
		async startGateway(port: string): Promise<TestProcess> {
			const gateway = directory.start(['irc', '--listen', `127.0.0.1:${port}`]);
			await gateway.waitForLog(/port \d+/);
			return gateway;
		},
		startClient(program: string, ...args: readonly string[]): void {
			const client = spawn(program, args, {cwd: directory.path, stdio: 'ignore'});
			onCleanup(() => client.kill('SIGKILL'));
		},
		contentOf(...path: readonly string[]): string {
			const file = join(directory.path, ...path);
			return existsSync(file) ? readFileSync(file, 'utf8') : '';
		},
	};
}

/**
 * Extracts the test's messages from a log or screen. Each message consists of the test phase, the sender's
 * number and the room.
 */
const textsIn = (log: string, place: string): readonly string[] =>
	log.match(new RegExp(`(?:before|during|after) \\d in ${place}\\b`, 'g')) ?? [];

testWithClients(
	'ii',
	'weechat-headless',
	'tmux',
)(
	'ii, WeeChat and the TUI see every message once, in the same order, in two rooms and privately, while the leader dies',
	async () => {
		const {directory, startGateway, startClient, contentOf} = await startReplicas(1);
		const port = String((await freePorts(1))[0]);
		const gateway = await startGateway(port);
		const startIi = () =>
			startClient('ii', '-i', directory.path, '-s', '127.0.0.1', '-p', port, '-n', 'iris');
		startIi();
		const commands = [
			'/set logger.file.flush_delay 0',
			'/set irc.server_default.autoreconnect_delay 1',
			`/server add chat 127.0.0.1/${port} -nossl -nicks=wendy -autojoin=#main,#ops`,
			'/connect chat',
		];
		const home = join(directory.path, 'weechat');
		startClient('weechat-headless', '-d', home, ...commands.flatMap(command => ['-r', command]));
		const program = `${binCommand} --nick ada`;
		const screen = new Tmux(directory.path, program, {columns: 100, rows: 50});
		await screen.waitUntil(/up 3\/3/);

		const iiFile = (room: string, name: string) => join(directory.path, '127.0.0.1', room, name);
		await waitUntil(() => contentOf('127.0.0.1', 'out').includes('Welcome'), 'ii to connect');
		appendFileSync(iiFile('', 'in'), '/j #main\n/j #ops\n');
		const weechatLog = (buffer: string) => contentOf('weechat', 'logs', `irc.chat.${buffer}.weechatlog`);
		for (const room of ['#main', '#ops']) {
			await waitUntil(() => existsSync(iiFile(room, 'in')), `ii to join ${room}`);
			await waitUntil(() => weechatLog(room).includes('wendy'), `WeeChat to join ${room}`);
		}

		const pipe = readdirSync(home).find(name => name.startsWith('weechat_fifo'))!;
		const toWeechat = (buffer: string, text: string) =>
			appendFileSync(join(home, pipe), `irc.${buffer} *${text}\n`);
		const typeIn = async (text: string) => {
			screen.sendKeys('-l', text);
			await screen.waitUntil(shown => shown.includes(`> ${text}`));
			screen.sendKeys('Enter');
			// Wait for each line, because the TUI asks a question if several lines arrive in one read.
			await screen.waitUntil(shown => !shown.includes(`> ${text}`));
		};
		const sayAll = async (phase: string) => {
			for (const room of ['main', 'ops']) {
				appendFileSync(iiFile(`#${room}`, 'in'), `${phase} 0 in ${room}\n`);
				toWeechat(`chat.#${room}`, `${phase} 1 in ${room}`);
				await typeIn(`/join #${room}`);
				await screen.waitUntil(new RegExp(`▸ #${room} `));
				await typeIn(`${phase} 2 in ${room}`);
			}

			appendFileSync(iiFile('', 'in'), `/j wendy ${phase} 0 in private\n`);
			toWeechat('server.chat', `/msg ada ${phase} 1 in private`);
			await typeIn(`/msg iris ${phase} 2 in private`);
		};
		const untilSeen = (count: number) =>
			waitUntil(
				() =>
					['main', 'ops'].every(
						room =>
							textsIn(contentOf('127.0.0.1', `#${room}`, 'out'), room).length >= count &&
							textsIn(weechatLog(`#${room}`), room).length >= count,
					),
				`${count} messages in each room`,
			);

		await typeIn('/join #ops');
		await screen.waitUntil(/▸ #ops /);
		await sayAll('before');
		await untilSeen(3);
		expect((await directory.run(['kill', '0'])).code).toBe(0);
		await sayAll('during');
		await untilSeen(6);
		await sayAll('after');
		await untilSeen(9);

		for (const room of ['main', 'ops']) {
			await typeIn(`/join #${room}`);
			const text = await screen.waitUntil(shown => textsIn(shown, room).length >= 9);
			const order = textsIn(text, room);
			expect(new Set(order).size).toBe(9);
			const others = [contentOf('127.0.0.1', `#${room}`, 'out'), weechatLog(`#${room}`)];
			// IRC clients show their own messages before they are decided.
			for (const [speaker, log] of others.entries()) {
				const seen = textsIn(log, room);
				const ofOthers = (each: string) => !each.includes(` ${speaker} `);
				expect(seen.filter(ofOthers)).toEqual(order.filter(ofOthers));
				expect(seen.toSorted()).toEqual(order.toSorted());
			}
		}

		// Each private message reaches its author and its recipient, and no one else.
		const phases = ['before', 'during', 'after'];
		const privateTexts = (speaker: number) => phases.map(phase => `${phase} ${speaker} in private`);
		await waitUntil(
			() => textsIn(contentOf('127.0.0.1', 'ada', 'out'), 'private').length >= 3,
			'ii to get private messages',
		);
		expect(textsIn(contentOf('127.0.0.1', 'ada', 'out'), 'private')).toEqual(privateTexts(2));
		await waitUntil(
			() => textsIn(weechatLog('iris'), 'private').length >= 3,
			'WeeChat to get private messages',
		);
		expect(textsIn(weechatLog('iris'), 'private')).toEqual(privateTexts(0));
		await typeIn('/msg wendy');
		const shown = await screen.waitUntil(text => textsIn(text, 'private').length >= 3);
		expect(textsIn(shown, 'private')).toEqual(privateTexts(1));

		// After the gateway is killed, every client gets the messages it missed, with no duplicates.
		const logs = () => [weechatLog('#main'), contentOf('127.0.0.1', '#main', 'out')];
		const textsBefore = logs().map(log => textsIn(log, 'main'));
		await gateway.stop('SIGKILL');
		expect((await directory.run(['--nick', 'zoe'], 'meanwhile\n')).code).toBe(0);
		await startGateway(port);
		startIi();
		await waitUntil(() => /Welcome[\s\S]*Welcome/.test(contentOf('127.0.0.1', 'out')), 'ii to return');
		appendFileSync(iiFile('', 'in'), '/j #main\n');
		await waitUntil(() => logs().every(log => log.includes('meanwhile')), 'what was missed');
		expect(logs().map(log => textsIn(log, 'main'))).toEqual(textsBefore);
		expect(logs()[0]).toMatch(/\tzoe\tmeanwhile\n/);
		// ii lacks server-time, so the timestamp is part of the text.
		expect(logs()[1]).toMatch(/\[\d{4}-.* UTC\] <zoe> meanwhile/);
	},
);

testWithClients(
	'irssi',
	'sic',
	'tmux',
)('irssi and sic talk in a room and privately, with no duplicates after the gateway is killed', async () => {
	const {directory, startGateway} = await startReplicas(0);
	const port = String((await freePorts(1))[0]);
	const gateway = await startGateway(port);
	const irssi = new Tmux(directory.path, `irssi --home=irssi -c 127.0.0.1 -p ${port} -n irina`);
	const sic = spawn('sic', ['-h', '127.0.0.1', '-p', port, '-n', 'sid'], {
		stdio: ['pipe', 'pipe', 'ignore'],
	});
	onCleanup(() => sic.kill('SIGKILL'));
	let received = '';
	sic.stdout.on('data', data => {
		received += data;
	});
	const untilReceived = (pattern: RegExp) => waitUntil(() => pattern.test(received), `sic to get ${pattern}`);
	await untilReceived(/Welcome/);
	sic.stdin.write(':j #main\n');
	await untilReceived(/sid.*JOIN/);
	await irssi.waitUntil(/Welcome/);
	irssi.sendKeys('/join #main', 'Enter');
	await untilReceived(/irina.*JOIN/);
	await irssi.waitUntil(/has joined/);
	irssi.sendKeys('hello sid', 'Enter');
	await untilReceived(/<irina> hello sid/);
	sic.stdin.write('hello irina\n');
	await irssi.waitUntil(/< ?sid> hello irina/);
	sic.stdin.write(':m irina psst\n');
	await irssi.waitUntil(/Act: 3/);
	irssi.sendKeys('M-3');
	await irssi.waitUntil(/< ?sid> psst/);

	irssi.sendKeys('/set server_reconnect_time 1', 'Enter');
	irssi.sendKeys('/window 2', 'Enter');
	sic.stdin.write('not confirmed yet\n');
	await irssi.waitUntil(/< ?sid> not confirmed yet/);
	await gateway.stop('SIGKILL');
	await startGateway(port);
	const meanwhile = await directory.run(['--nick', 'zoe'], 'meanwhile\n');
	expect(meanwhile.code).toBe(0);
	const text = await irssi.waitUntil(/< ?zoe> meanwhile/);
	expect(text.match(/not confirmed yet/g)).toHaveLength(1);
});

testWithClients('irssi', 'tmux')(
	'irssi keeps a private answer for a person who has left when another with the same user name writes',
	async () => {
		const {directory, startGateway, contentOf} = await startReplicas(0);
		const [port] = await freePorts(1);
		await startGateway(String(port));
		const irssi = new Tmux(directory.path, `irssi --home=irssi -c 127.0.0.1 -p ${port} -n bob`);
		await irssi.waitUntil(/Welcome/);
		irssi.sendKeys('/join #main', 'Enter');
		await irssi.waitUntil(/was synced/);
		const [ann, cat] = [
			await new TestIrcClient(port!).join('ann'),
			await new TestIrcClient(port!).join('cat'),
		];
		ann.send('PRIVMSG bob :hello', 'PRIVMSG bob :question');
		await irssi.waitUntil(/Act: 3/);
		irssi.sendKeys('M-3');
		await irssi.waitUntil(/< ?ann> question/);
		ann.send('QUIT');
		await irssi.waitUntil(/has quit/);
		cat.send('PRIVMSG bob :lunch?');
		await irssi.waitUntil(/Act: [\d,]*4|lunch/);
		irssi.sendKeys('answer', 'Enter');
		const answer = () => /.*"answer".*/.exec(contentOf('data', 'replica-0', 'chat.jsonl'))?.[0];
		await waitUntil(() => answer() !== undefined, 'the answer');
		expect(answer()).toContain('"@ann"');
	},
);

testWithClients(
	'irssi',
	'weechat-headless',
	'tmux',
)(
	'irssi and WeeChat keep a pair and two overlapping groups in three windows, across a rename and a reconnection',
	async () => {
		const {directory, startGateway, startClient, contentOf} = await startReplicas(0);
		const [port] = await freePorts(1);
		const gateway = await startGateway(String(port));
		const irssi = new Tmux(directory.path, 'irssi --home=irssi -n carl', {columns: 100, rows: 50});
		await irssi.waitUntil(/\(status\)/);
		// An unnamed device would be refused the nick whenever WeeChat reconnects first.
		irssi.sendKeys('/set user_name carl@irssi', 'Enter', `/connect 127.0.0.1 ${port}`, 'Enter');
		await irssi.waitUntil(/Welcome to the chat/);
		irssi.sendKeys('/set server_reconnect_time 1', 'Enter', '/join #main', 'Enter');
		await irssi.waitUntil(/has joined/);
		const commands = [
			'/set logger.file.flush_delay 0',
			'/set irc.server_default.autoreconnect_delay 1',
			`/server add chat 127.0.0.1/${port} -nossl -nicks=carl -username=carl@weechat -autojoin=#main`,
			'/connect chat',
		];
		const home = join(directory.path, 'weechat');
		startClient('weechat-headless', '-d', home, ...commands.flatMap(command => ['-r', command]));
		const weechatLog = (buffer: string) => contentOf('weechat', 'logs', `irc.chat.${buffer}.weechatlog`);
		await waitUntil(() => weechatLog('#main').includes('carl'), 'WeeChat to join');
		const pipe = join(home, readdirSync(home).find(name => name.startsWith('weechat_fifo'))!);
		for (const nick of ['bob', 'eve']) await new TestIrcClient(port!).join(nick);
		const windows = [
			{place: 'pair', others: ''},
			{place: 'first', others: 'bob+'},
			{place: 'second', others: 'eve+'},
		];
		const sayAll = async (author: TestIrcClient, phase: string, lastQuery: string) => {
			author.send(...windows.map(({others, place}) => `PRIVMSG ${others}carl :${phase} 0 in ${place}`));
			await waitUntil(() => weechatLog(lastQuery).includes(`${phase} 0`), `WeeChat to get ${phase}`);
		};

		// Without a password, a new nick would be another person.
		const invited = await directory.run(['invite', 'ann', '--irc']);
		const password = /invitation-\w+/.exec(invited.stdout + invited.stderr)![0];
		const logIn = (nick: string) => {
			const client = new TestIrcClient(port!);
			client.send(`PASS ${password}`);
			return client.join(nick);
		};
		const ann = await logIn('ann');
		await sayAll(ann, 'before', 'ann+eve');
		const queries = ['zoe', 'bob+zoe', 'eve+zoe'];
		ann.send('NICK zoe');
		await sayAll(ann, 'during', 'eve+zoe');
		await gateway.stop('SIGTERM');
		await startGateway(String(port));
		await sayAll(await logIn('zoe'), 'after', 'eve+zoe');

		const log = () => contentOf('data', 'replica-0', 'chat.jsonl').split('\n');
		const expectAnswer = async (text: string, query: string) => {
			const answer = () => log().find(line => line.includes(`"${text}"`));
			await waitUntil(() => answer() !== undefined, text);
			expect(answer()).toContain(`"@${query.replace('+', ',')}"`);
		};
		for (const [index, {place}] of windows.entries()) {
			const texts = ['before', 'during', 'after'].map(phase => `${phase} 0 in ${place}`);
			irssi.sendKeys(`/window ${3 + index}`, 'Enter');
			const shown = await irssi.waitUntil(text => text.includes(texts[2]!));
			expect(textsIn(shown, '\\w+')).toEqual(texts);
			irssi.sendKeys(`irssi to ${place}`, 'Enter');
			await expectAnswer(`irssi to ${place}`, queries[index]!);
			// WeeChat begins a new log file when it renames a buffer.
			expect(textsIn(weechatLog(queries[index]!), '\\w+')).toEqual(expect.arrayContaining(texts.slice(1)));
			appendFileSync(pipe, `irc.chat.${queries[index]} *WeeChat to ${place}\n`);
			await expectAnswer(`WeeChat to ${place}`, queries[index]!);
		}

		appendFileSync(pipe, 'core.weechat */buffer list\n');
		const core = () => contentOf('weechat', 'logs', 'core.weechat.weechatlog');
		await waitUntil(() => /\].*eve\+zoe/.test(core()), 'the list of buffers');
		expect(core().match(/(?<=\[\d\].*chat\.)[\w+]+/g)).toEqual(queries);
	},
);

testWithClients('catgirl', 'tmux')(
	'catgirl connects over TLS with an invitation as its password, and gets missed messages',
	async () => {
		const {directory, contentOf} = await startReplicas(0);
		const gateway = directory.start(['irc', '--listen', '0.0.0.0:0']);
		await gateway.waitForLog(/fingerprint/);
		const server = `-h 127.0.0.1 -p ${/port (\d+)/.exec(gateway.stderr)![1]!}`;
		const invited = await directory.run(['invite', 'cat', '--irc']);
		const password = /invitation-\w+/.exec(invited.stdout + invited.stderr)![0];
		const login = `catgirl -t ./cert.pem ${server} -w ${password} -n cat -u cat@desk -j '#main'`;
		const screen = new Tmux(directory.path, `catgirl -o ${server} > cert.pem; ${login}; echo ended; exec sh`);
		const say = async (text: string) =>
			expect((await directory.run(['--nick', 'zoe'], `${text}\n`)).code).toBe(0);
		await screen.waitUntil(/#main/);
		await say('hello cat');
		await screen.waitUntil(/zoe.* hello cat/);
		screen.sendKeys('hello zoe', 'Enter');
		await waitUntil(
			() => contentOf('data', 'replica-0', 'chat.jsonl').includes('hello zoe'),
			'the line of catgirl',
		);
		screen.sendKeys('/quit', 'Enter');
		await screen.waitUntil(/ended/);
		await say('meanwhile');
		screen.sendKeys(`clear; ${login}`, 'Enter');
		const text = await screen.waitUntil(/zoe.* meanwhile/);
		expect(text).not.toMatch(/hello/);
	},
);
