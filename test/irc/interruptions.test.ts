import {describe, expect, jest, test} from '@jest/globals';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {newCredentials} from '../../source/chat/model/people/credentials.ts';
import {invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import {targetOf} from '../../source/chat/model/state/rooms.ts';
import {UserError} from '../../source/common/errors.ts';
import {registrationMs} from '../../source/irc/irc-connection.ts';
import type {IrcGatewayOptions} from '../../source/irc/irc-gateway.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {pollUntil} from '../support/wait.ts';
import {createDevicesFile} from './devices-file.ts';
import {TestIrcClient} from './irc-client.ts';
import {ClosedChat} from './model/closed-chat.ts';
import {Relay} from './model/relay.ts';

const numbered = (count: number, text: string) =>
	Array.from({length: count}, (_, index) => `${text} ${index}`);

/** Starts a chat in which ann uses the gateway, and zoe writes without it. */
async function start(options: Partial<IrcGatewayOptions> = {}, f = 0) {
	const chat = closeAfterTest(await ClosedChat.start(f));
	chat.keys.set('owner@laptop', await chat.cluster.operator());
	for (const nick of ['ann', 'zoe']) await chat.invite(nick).then(() => chat.join(nick));
	await chat.restartGateway(options);
	const dial = (capabilities = 'server-time message-tags batch', device = 'laptop', port = chat.port) => {
		const client = new TestIrcClient(port, options.certificate !== undefined);
		client.send(`CAP REQ :${capabilities}`, `PASS ${chat.passwordOf('ann@laptop')}`);
		client.send('NICK ann', `USER ann@${device} 0 * :-`, 'CAP END', 'JOIN #main');
		return client;
	};
	return {
		chat,
		dial,
		logIn: (...how: Parameters<typeof dial>) => synchronize(dial(...how)),
		texts: () => chat.cluster.messages(0).map(({text}) => text),
		zoe: chat.cluster.connect({credentials: chat.keys.get('zoe@laptop')!}).session('zoe'),
	};
}

/** Waits until the gateway has carried out all that a client has sent. */
async function synchronize(client: TestIrcClient): Promise<TestIrcClient> {
	const token = client.text.length;
	client.send(`PING ${token}`);
	await client.waitFor(new RegExp(`PONG \\S+ :${token}\r`));
	return client;
}

const untilClosed = ({socket}: TestIrcClient) => pollUntil(() => socket.closed, 'the gateway to close');

function quit(client: TestIrcClient): Promise<void> {
	client.send('QUIT');
	return untilClosed(client);
}

describe('a device that logs in', () => {
	test('waits while the devices file cannot be read, and keeps its progress', async () => {
		const devicesFile = createDevicesFile();
		const {chat, dial, logIn, zoe} = await start({devicesFile});
		const ann = await logIn();
		await zoe.submit('seen');
		await ann.waitFor(/:seen/);
		await quit(ann);
		await zoe.submit('missed');
		const {read} = devicesFile;
		devicesFile.read = () => {
			throw new UserError('too many open files');
		};
		const logged: string[] = [];
		await chat.restartGateway({devicesFile, log: line => logged.push(line)});
		expect(logged).toContainEqual(expect.stringMatching(/^logins wait/));
		const again = dial();
		await again.waitFor(/NOTICE \* :waiting: the gateway| 001 /);
		devicesFile.read = read;
		await again.waitFor(/:missed/);
		expect(again.text).not.toContain(':seen');
	});

	test('gets a message again that was sent between a PING and its PONG, if the connection then broke', async () => {
		const {logIn, zoe} = await start();
		const ann = await logIn();
		// Stop the clock, because the gateway holds messages back once a PONG is overdue.
		const clock = jest.spyOn(performance, 'now').mockReturnValue(performance.now());
		onCleanup(() => clock.mockRestore());
		await synchronize(ann);
		ann.answersPings = false;
		await zoe.submit('seen', targetOf('@ann'));
		await ann.waitFor(/:seen[\s\S]*^PING .*\r/m);
		const ping = ann.text.match(/^PING .*/gm)!.at(-1)!;
		await zoe.submit('in doubt', targetOf('@ann'));
		await ann.waitFor(/:in doubt/);
		ann.send(ping.replace('PING', 'PONG'));
		await synchronize(ann);
		clock.mockRestore();
		ann.socket.resetAndDestroy();
		const again = await logIn();
		await zoe.submit('new', targetOf('@ann'));
		await again.waitFor(/:new/);
		expect(again.text).toContain(':in doubt');
		expect(again.text).not.toContain(':seen');
	});

	test('gets the messages that a tunnel has swallowed, even if it is rarely pinged', async () => {
		const {chat, logIn, zoe} = await start();
		const tunnel = await Relay.start(() => chat.port);
		// Like irssi, a client without message-tags is pinged only every three seconds.
		const ann = await logIn('server-time', 'laptop', tunnel.port);
		let swallowed = '';
		tunnel.onReply = text => {
			swallowed += text;
		};
		await zoe.submit('first');
		await ann.waitFor(/:first[\s\S]*^PING/m);
		await synchronize(ann);
		tunnel.silence();
		await zoe.submit('swallowed');
		await pollUntil(() => /:swallowed[\s\S]*^PING/m.test(swallowed), 'the next ping');
		tunnel.break();
		const again = await logIn('server-time');
		await zoe.submit('new');
		await again.waitFor(/:new/);
		expect(again.text).toContain(':swallowed');
	});

	test('is told once how to read older private messages if it is new', async () => {
		const {logIn, zoe} = await start();
		await zoe.submit('waiting', targetOf('@ann'));
		const ann = await logIn('multi-prefix');
		const advice = ann.text.match(/(?<=\/quote )[^;\r]+/g) ?? [];
		ann.send(...advice.map(command => command.replace('NICK', 'zoe')));
		await synchronize(ann);
		expect(ann.text).toMatch(/TARGETS zoe [\s\S]*<zoe> waiting/);
		await quit(ann);
		for (const other of [await logIn('multi-prefix'), await logIn('server-time', 'phone')])
			expect(other.text).not.toContain('older private');
	});

	test('gets the latest mentions from a room that it has left, but none from one that it was still in', async () => {
		const {chat, logIn, zoe} = await start();
		const ann = await logIn();
		ann.send('JOIN #ops');
		await zoe.submit('hello', targetOf('#ops'));
		await ann.waitFor(/:hello/);
		ann.send('PART #ops');
		await quit(ann);
		for (const room of ['#ops', '#main'])
			for (const text of numbered(25, '@ann')) await zoe.submit(text, targetOf(room));
		await chat.restartGateway();
		const again = await logIn();
		await again.waitFor(/PRIVMSG #main :@ann 24/);
		expect(again.text.match(/(?<=mentioned you in ).*/g)).toEqual(numbered(25, '#ops: @ann').slice(5));
	});

	test.each([
		['in memory', 0, 0],
		['older than what a restarted gateway holds', 100, 0],
		['older than that, like its edit', 0, 100],
	])('is told once of a mention that an edit has added to a message %s', async (_name, before, after) => {
		const {chat, logIn, zoe} = await start();
		const fill = (count: number) =>
			Promise.all(numbered(count, 'filler').map(text => zoe.submit(text, targetOf('#dev'))));
		const visit = async () => {
			const ann = await logIn();
			const text = `visit ${chat.cluster.messages(0).length}`;
			await zoe.submit(text);
			await ann.waitFor(new RegExp(`:${text}\\r[\\s\\S]*^PING`, 'm'));
			await quit(ann);
			return ann.text.match(/(?<=mentioned you in ).*/g);
		};
		await zoe.submit('lunch?');
		await zoe.submit('deploy?', targetOf('#ops'));
		await zoe.submit('@ann hello', targetOf('#ops'));
		await fill(before);
		expect(await visit()).toEqual(['#ops: @ann hello']);
		await zoe.edit(1, '@ann lunch?');
		await zoe.edit(2, '@ann deploy?');
		await fill(after);
		await chat.restartGateway();
		expect(await visit()).toEqual(['#main: @ann lunch?', '#ops: @ann deploy?']);
		expect(await visit()).toBeNull();
	});

	test('stays connected while many rooms replay very long messages', async () => {
		const {logIn, zoe} = await start();
		const rooms = Array.from({length: 30}, (_, index) => `#room${index}`);
		for (const room of rooms) await zoe.submit(`x${'\n'.repeat(4000)}end`, targetOf(room));
		const ann = await logIn();
		ann.send(`JOIN ${rooms}`);
		await pollUntil(
			() => ann.socket.closed || ann.text.split(':end\r').length > rooms.length,
			'the replay',
			200,
		);
		expect(ann.socket.closed).toBe(false);
	});

	test.each(['a replay', 'CHATHISTORY', 'a restart of the gateway'])(
		"cannot answer a name's new owner by mistake after %s",
		async route => {
			const {chat, logIn, texts, zoe} = await start();
			await zoe.submit('question', targetOf('@ann'));
			const invitation = newWord();
			const invite = {type: 'invite', access: 'write', validForMs: 3_600_000, reissues: true} as const;
			await chat.change('operator', client => client.administer({type: 'revoke'}, 'zoe'));
			await chat.change('operator', client =>
				client.administer({...invite, invitation: invitationHashOf(invitation)}, 'zoe'),
			);
			const newcomer = chat.cluster.connect({credentials: {...newCredentials(), invitation}});
			await newcomer.session('zoe').submit('well?', targetOf('@ann'));
			const isRestart = route === 'a restart of the gateway';
			if (isRestart) {
				// The gateway starts with the last 100 messages.
				const session = newcomer.session('zoe');
				await Promise.all(numbered(100, 'filler').map(text => session.submit(text, targetOf('#ops'))));
				await chat.restartGateway();
			}

			const ann = await logIn(route === 'a replay' ? 'batch' : 'batch draft/chathistory');
			if (route === 'CHATHISTORY') ann.send('CHATHISTORY LATEST zoe * 10');
			if (!isRestart) await ann.waitFor(/:question[\s\S]*:well/);
			ann.send('PRIVMSG zoe :answer');
			await ann.waitFor(/not sent: .*"!new": answer/);
			ann.send('PRIVMSG zoe :second line', 'PRIVMSG zoe :!new', 'PRIVMSG zoe :welcome');
			await synchronize(ann);
			expect(texts().filter(text => !text.startsWith('filler'))).toEqual([
				'question',
				'well?',
				'!new',
				'welcome',
			]);
		},
	);
});

test.each(['ends its side', 'quits'])(
	"scripts beyond their person's limit take turns after an outage, and displace no client, if each %s",
	async how => {
		const {chat, dial, logIn, texts} = await start();
		const ann = await logIn();
		await chat.cluster.stop(0);
		const linesOf = (name: string) => numbered(10, `from ${name}`);
		const names = Array.from({length: 25}, (_, index) => `ci${index}`);
		const scripts = names.map(name => {
			const script = dial('batch', name);
			script.send(...linesOf(name).map(text => `PRIVMSG #main :${text}`));
			if (how === 'quits') script.send('QUIT');
			else script.socket.end();
			return script;
		});
		await Promise.all(scripts.map(script => script.waitFor(/NOTICE \* /)));
		await chat.cluster.start(0);
		await Promise.all(scripts.map(untilClosed));
		expect(scripts.map(({text}) => /ERROR :(.*)/.exec(text)?.[1])).toEqual(names.map(() => 'bye'));
		expect(texts().sort()).toEqual(names.flatMap(linesOf).sort());
		expect(ann.text).not.toContain('ERROR');
	},
);

test('a script whose login fails in an outage is told that its lines are not sent', async () => {
	const {chat, dial} = await start();
	await chat.cluster.stop(0);
	const timeouts = jest.spyOn(globalThis, 'setTimeout');
	onCleanup(() => timeouts.mockRestore());
	const script = dial();
	script.socket.end('PRIVMSG #main :line\r\n');
	await script.waitFor(/ CAP /);
	for (const [expire, ms] of timeouts.mock.calls) if (ms === registrationMs) expire();
	await untilClosed(script);
	expect(script.text).toMatch(/NOTICE \* :not sent: .*\r\nERROR :registration timed out\r\n$/);
});

test('the writer of a NOTICE is told if it is not sent, and can send it once the cause is gone', async () => {
	const {chat, logIn, texts} = await start();
	const ann = await logIn();
	ann.send('NOTICE #ops :hello', 'NOTICE nobody :hello');
	await synchronize(ann);
	expect(ann.text.match(/NOTICE ann :not sent/g)).toHaveLength(2);
	await chat.invite('nobody').then(() => chat.join('nobody'));
	ann.send('JOIN #ops', 'NOTICE #ops :public', 'NOTICE nobody :private');
	await synchronize(ann);
	expect(texts()).toEqual(['public', 'private']);
});

test('the gateway does not move to a replica that has missed a login', async () => {
	const {chat, logIn} = await start({}, 1);
	await chat.cluster.stop(2);
	const ann = await logIn();
	await Promise.all([chat.cluster.stop(0), chat.cluster.stop(1)]);
	await chat.cluster.start(2);
	await ann.waitFor(/r2 has not caught up/);
	await chat.cluster.start(1);
	await ann.waitFor(/r2 has not caught up[\s\S]*online via/);
});

describe.each(['TCP', 'TLS'])('a line that has reached the gateway over %s', transport => {
	const optionsOf = async () =>
		transport === 'TLS' ? {certificate: await ownCertificate(temporaryDirectory())} : {};

	test('is sent although its script has ended its side before the welcome', async () => {
		const {dial, texts} = await start(await optionsOf());
		const script = dial();
		script.send(...numbered(50, 'PRIVMSG #main :line'), 'PRIVMSG nobody :hello');
		script.socket.end();
		await untilClosed(script);
		expect(texts()).toEqual(numbered(50, 'line'));
		expect(script.text).toMatch(/ 401 .*\r\nERROR :bye\r\n$/);
	});

	test('is named before the gateway has stopped, even if it had to wait behind others', async () => {
		const {chat, logIn} = await start(await optionsOf());
		const ann = await logIn();
		await chat.cluster.stop(0);
		ann.send('TIME', ...numbered(30, 'PRIVMSG #main :line'));
		await ann.waitFor(/ 391 /);
		await chat.close();
		expect(ann.text.match(/(?<=sent: .*: )line \d+/g)).toEqual(numbered(30, 'line'));
	});
});

describe('a writer who leaves during an outage', () => {
	test.each(['quit', 'reset'])('is warned after a %s and a restart, until they acknowledge it', async how => {
		const {chat, logIn} = await start();
		const ann = await logIn();
		await chat.cluster.stop(0);
		ann.send(
			'TIME',
			...(how === 'quit' ? ['PRIVMSG #main :line', 'QUIT'] : numbered(30, 'PRIVMSG #main :line')),
		);
		await ann.waitFor(/ 391 /);
		const writtenAt = Date.now();
		ann.socket.resetAndDestroy();
		await chat.restartGateway();
		await chat.cluster.start(0);
		const again = await logIn();
		expect(Date.parse(/wrote after (.* UTC)/.exec(again.text)?.[1] ?? '')).toBeLessThanOrEqual(writtenAt);
		await again.waitFor(/wrote after[\s\S]*^PING/m);
		await quit(again);
		expect((await logIn()).text).not.toContain('wrote after');
	});

	test('gets their device back while their earlier lines are still being sent', async () => {
		const {chat, logIn, texts, zoe} = await start();
		const ann = await logIn();
		await zoe.submit('seen');
		await ann.waitFor(/:seen[\s\S]*^PING/m);
		await chat.cluster.stop(0);
		ann.send(...numbered(100, 'PRIVMSG #main :line'));
		ann.socket.end();
		const [again] = await Promise.all([logIn(), chat.cluster.start(0), untilClosed(ann)]);
		await zoe.submit('new');
		await again.waitFor(/:new/);
		expect(texts()).toEqual(['seen', ...numbered(100, 'line'), 'new']);
		expect(again.text).not.toMatch(/:seen|:line|wrote after/);
	});
});

test.each([
	['another method', 'PUT / HTTP/1.1'],
	['a path longer than an IRC line', `POST /${'a'.repeat(600)} HTTP/1.1`],
	['a path longer than the input buffer', `POST /${'a'.repeat(200_000)} HTTP/1.1`],
	['a TLS handshake', '\u0016\u0003\u0001'],
])("the gateway obeys no line of a browser's request with %s", async (_name, firstLine) => {
	const {chat} = await start();
	const page = new TestIrcClient(chat.port);
	page.send(firstLine, 'NICK owner', 'USER u 0 * :u');
	await page.waitFor(/ 001 |ERROR.*\r/);
	expect(page.text).toMatch(/^ERROR :this is not a web server/);
});
