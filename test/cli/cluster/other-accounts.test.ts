import {once} from 'node:events';
import {chownSync, copyFileSync, existsSync, readFileSync, writeFileSync} from 'node:fs';
import {type AddressInfo, connect, createServer} from 'node:net';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {nickOf} from '../../../cli/cluster/context.ts';
import {identityPath} from '../../../source/chat/device/identity-file.ts';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {userDirectory} from '../../../source/common/files/user-directory.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {testWithAddresses, testWithTools} from '../../support/tools.ts';
import {type ExitResult, TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

const testAsRoot = testWithTools(['setpriv'], process.getuid?.() === 0 ? undefined : 'it needs root');

const otherUid = 4242;
const otherPorts = /^paxos-chat: these ports lead to a chat .* saving this as cluster\.json: (\{.*\})\n$/;

/** A folder with a cluster.json for one replica, in which this or another account runs commands. */
class Place {
	readonly path = new TestDirectory().path;
	readonly #isOther: boolean;

	constructor(account: 'own' | 'other', port: number, more: object = {}, host = '127.0.0.1') {
		this.#isOther = account === 'other';
		if (this.#isOther) chownSync(this.path, otherUid, otherUid);
		writeFileSync(
			join(this.path, 'cluster.json'),
			JSON.stringify({f: 0, replicas: [{id: 0, host, port}], ...more}),
		);
	}

	start(...args: string[]): TestProcess {
		const ids = [`--reuid=${otherUid}`, `--regid=${otherUid}`, '--clear-groups'];
		// The checkout may be in a private home. Keys are judged by their owner, so this capability does not help
		// with them.
		const reading = ['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'];
		const home = {
			HOME: this.path,
			XDG_DATA_HOME: '',
			XDG_CONFIG_HOME: '',
			XDG_STATE_HOME: '',
			XDG_CACHE_HOME: '',
		};
		const running = new TestProcess(args, {
			cwd: this.path,
			environment: {SUDO_UID: '', ...(this.#isOther && {...home, USER: 'other'})},
			prefix: this.#isOther ? ['setpriv', ...ids, ...reading] : [],
		});
		onCleanup(() => running.stop('SIGKILL'));
		return running;
	}

	run(args: readonly string[], input = ''): Promise<ExitResult> {
		const running = this.start(...args);
		running.process.stdin!.end(input);
		return running.exited;
	}

	get log(): string {
		return readFileSync(join(this.path, 'data/replica-0/chat.jsonl'), 'utf8');
	}
}

/** Starts a chat that has the message `first`. */
async function startChat(account: 'own' | 'other', more: object = {}) {
	const [port = 0] = (await TestDirectory.create(0)).ports;
	const chat = new Place(account, port, more);
	const replica = await chat.start('replica', '0').untilListening();
	expect(await chat.run([], 'first\n')).toMatchObject({code: 0});
	return {chat, port, replica};
}

/** Relays connections to a port of 127.0.0.1. */
async function forward(target: number, host: string, port: number): Promise<number> {
	const server = createServer(socket => {
		const onward = connect(target, '127.0.0.1');
		socket
			.on('error', () => onward.destroy())
			.pipe(onward.on('error', () => socket.destroy()))
			.pipe(socket);
	});
	onCleanup(() => void server.close());
	await once(server.listen(port, host), 'listening');
	return (server.address() as AddressInfo).port;
}

async function expectOtherPorts(place: Place, args: readonly string[]): Promise<void> {
	const {code, stdout, stderr} = await place.run(args, 'intruding\n');
	expect({args, code, stdout, stderr}).toEqual({
		args,
		code: 1,
		stdout: '',
		stderr: expect.stringMatching(otherPorts),
	});
}

describe('a chat that nobody has opened', () => {
	test('admits its own account in a folder without the secret, under any nick', async () => {
		const {port} = await startChat('own');
		const elsewhere = new Place('own', port);
		expect(await elsewhere.run(['--nick', 'bob'], 'second\n')).toMatchObject({code: 0});
		expect((await elsewhere.run(['export'])).stdout).toMatch(/first.*bob.*second/s);
		expect(await elsewhere.run(['monitor', '--once'])).toMatchObject({code: 0});
	});

	testAsRoot('tells another account how to choose other ports, and creates nothing for it', async () => {
		const {chat, port} = await startChat('own');
		const other = new Place('other', port);
		for (const args of [[], ['export'], ['monitor', '--once'], ['cluster']])
			await expectOtherPorts(other, args);
		expect(existsSync(join(other.path, 'data'))).toBe(false);
		expect(chat.log).not.toContain('intruding');
	});

	testAsRoot('refuses another account whose own file says that the chat is open', async () => {
		const {port} = await startChat('own');
		const result = await new Place('other', port, {open: true}).run(['export']);
		expect(result).toMatchObject({code: 1, stdout: '', stderr: expect.stringContaining('members-only')});
	});

	testAsRoot('stays closed to other accounts after a closed chat is restored with another file', async () => {
		const {chat, port, replica} = await startChat('own', {open: false});
		await replica.stop('SIGTERM');
		const moved = new Place('own', port);
		copyFileSync(join(chat.path, 'data/replica-0/chat.jsonl'), join(moved.path, 'chat.jsonl'));
		expect(await moved.run(['restore', 'chat.jsonl'])).toMatchObject({code: 0});
		await moved.start('replica', '0').untilListening();
		expect((await moved.run(['export'])).stdout).toContain('first');
		expect(await new Place('other', port, {open: true}).run(['export'])).toMatchObject({code: 1, stdout: ''});
	});

	testAsRoot(
		'is what the storage of a closed chat becomes under another file, even with the `was-closed` of 5e70627a',
		async () => {
			const {chat, port, replica} = await startChat('own', {open: false});
			await replica.stop('SIGTERM');
			writeFileSync(join(chat.path, 'data/replica-0/was-closed'), '');
			const moved = new Place('own', port);
			await moved.start('replica', '0', '--data', join(chat.path, 'data')).untilListening();
			expect((await moved.run(['export'])).stdout).toContain('first');
			expect(await new Place('other', port, {open: true}).run(['export'])).toMatchObject({
				code: 1,
				stdout: '',
			});
		},
	);

	test('is not reached through a forwarded port', async () => {
		const {port} = await startChat('own');
		await expectOtherPorts(new Place('own', await forward(port, '127.0.0.1', 0)), ['export']);
	});

	testWithAddresses('is not reached through a forwarder on the same port of another address', async () => {
		const {port} = await startChat('own');
		await forward(port, '127.0.0.2', port);
		await expectOtherPorts(new Place('own', port, {}, '127.0.0.2'), ['export']);
	});

	test('admits the owner of a gateway, but no password that was made up', async () => {
		const {port} = await startChat('own');
		const gateway = new Place('own', port).start('irc', '--listen', '127.0.0.1:0');
		await gateway.waitForLog(/, port \d+/);
		const logIn = async (nick: string, password: string) => {
			const socket = connect(Number(/, port (\d+)/.exec(gateway.stderr)![1]), '127.0.0.1');
			socket.write(`PASS ${password}\r\nNICK ${nick}\r\nUSER ${nick} 0 * :${nick}\r\n`);
			let text = '';
			for await (const part of socket) {
				text += part;
				if (/ 001 |ERROR/.test(text)) break;
			}

			return text;
		};
		expect(await logIn('eve', newWord())).toContain('members-only');
		expect(
			await logIn(
				nickOf({nick: undefined}, {}),
				readFileSync(identityPath(userDirectory('DATA')), 'utf8').trim(),
			),
		).toContain(' 001 ');
	});

	test('is shown by `web` only with a key, which --keep-link keeps', async () => {
		const {port} = await startChat('own');
		const elsewhere = new Place('own', port);
		const serve = async () => {
			const web = elsewhere.start('web', '--listen', '127.0.0.1:0', '--keep-link');
			await waitUntil(() => web.stdout.includes('\n'), 'the link');
			return new URL(web.stdout.trim());
		};
		const link = await serve();
		expect((await fetch(new URL('events', link))).status).toBe(403);
		const {body} = await fetch(new URL(`events${link.search}`, link));
		let text = '';
		for await (const part of body!.pipeThrough(new TextDecoderStream())) {
			text += part;
			if (text.includes('"first"')) break;
		}

		expect(text).toContain('"first"');
		expect((await serve()).search).toBe(link.search);
	});
});

describe('an open chat of another account', () => {
	testAsRoot('gets nothing from a client whose own file does not say that it is open', async () => {
		const {chat, port} = await startChat('other', {open: true});
		for (const more of [{}, {open: false}]) await expectOtherPorts(new Place('own', port, more), []);
		expect(chat.log).not.toContain('intruding');
		expect(await new Place('own', port, {open: true}).run([], 'invited\n')).toMatchObject({code: 0});
		expect(chat.log).toContain('invited');
	});
});
