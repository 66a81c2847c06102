import {X509Certificate} from 'node:crypto';
import {once} from 'node:events';
import {chmodSync, existsSync, globSync, readFileSync, renameSync, rmSync, writeFileSync} from 'node:fs';
import {get} from 'node:https';
import {createServer} from 'node:net';
import {join} from 'node:path';
import {connect} from 'node:tls';
import {describe, expect, test} from '@jest/globals';
import {ownCertificate} from '../../../source/chat/device/own-certificate.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

/** Starts a chat and `paxos-chat web`. The link that it returns leads to the printed port on loopback. */
async function start(config: object, host: string) {
	const directory = await TestDirectory.create(0, config);
	expect((await directory.run(['secret'])).code).toBe(0);
	await directory.start(['cluster']).untilListening();
	const environment = {XDG_DATA_HOME: directory.path};
	const web = new TestProcess(['web', '--listen', `${host}:0`], {cwd: directory.path, environment});
	onCleanup(async () => void (await web.stop('SIGKILL')));
	await waitUntil(
		() => web.stdout.includes('\n'),
		() => `the link; ${web.stderr}`,
	);
	const link = new URL(web.stdout.split('\n')[0]!);
	link.hostname = '127.0.0.1';
	return {directory, web, link};
}

describe('paxos-chat web', () => {
	test('serves an encrypted chat to other machines only over HTTPS, and reloads its certificate', async () => {
		const {directory, web, link} = await start({tls: true, open: false}, '0.0.0.0');
		expect(link.protocol).toBe('https:');
		await web.waitForLog(/a browser will warn .*\n.*certificate fingerprint: /);
		const events = `${link.host}/events${link.search}`;
		await expect(fetch(`http://${events}`)).rejects.toThrow();
		async function expectServed(): Promise<void> {
			const [response] = await once(
				get(`https://${events}`, {rejectUnauthorized: false, agent: false}),
				'response',
			);
			expect(response.statusCode).toBe(200);
			expect(web.stderr.match(/(?<=fingerprint: )\S+/g)!.at(-1)).toBe(
				response.socket.getPeerCertificate().fingerprint256,
			);
			response.destroy();
		}

		await expectServed();
		const renewed = new X509Certificate((await ownCertificate(join(directory.path, 'renewed'))).cert);
		renameSync(join(directory.path, 'renewed/irc.pem'), join(directory.path, 'paxos-chat/irc.pem'));
		await web.waitForLog(new RegExp(`reloaded; certificate fingerprint: ${renewed.fingerprint256}`));
		await expectServed();
		const old = connect({
			host: link.hostname,
			port: Number(link.port),
			rejectUnauthorized: false,
			maxVersion: 'TLSv1.2',
		});
		await expect(once(old, 'secureConnect')).rejects.toThrow(/protocol version/);
	});

	test.each([
		['an encrypted chat on loopback', {tls: true}, '127.0.0.1'],
		['a chat without TLS', {}, '0.0.0.0'],
	])('serves %s over HTTP', async (_, config, host) => {
		const {link} = await start(config, host);
		expect(link.protocol).toBe('http:');
		expect((await fetch(link)).status).toBe(200);
	});
});

describe.each([
	['a closed chat', {open: false}],
	['a personal chat', {}],
])('the kept link to %s', (_, config) => {
	async function startChat() {
		const directory = await TestDirectory.create(0, config);
		const cluster = directory.start(['cluster']);
		await cluster.untilListening();
		const launch = (args: readonly string[], account = 'own') => {
			const environment = {XDG_DATA_HOME: join(directory.path, account)};
			const command = new TestProcess(args, {cwd: directory.path, environment});
			onCleanup(async () => void (await command.stop('SIGKILL')));
			return command;
		};
		const [port] = await freePorts(1);
		const serve = async (...flags: readonly string[]) => {
			const address = flags.includes('--listen') ? [] : ['--listen', `127.0.0.1:${port}`];
			const web = launch(['web', ...address, '--keep-link', ...flags]);
			await waitUntil(
				() => web.stdout.includes('\n'),
				() => `the link; ${web.stderr}`,
			);
			return {web, link: new URL(web.stdout.trim())};
		};
		const nextLink = async (...flags: readonly string[]) => {
			const {web, link} = await serve(...flags);
			await web.stop('SIGKILL');
			return link.href;
		};
		const stored = (name: string) => globSync(join(directory.path, 'own/**', name))[0]!;
		return {directory, cluster, launch, serve, nextLink, stored};
	}

	test('survives a restart, but not a revocation', async () => {
		const {launch, nextLink, serve} = await startChat();
		const first = await nextLink();
		const {web, link} = await serve();
		expect(link.href).toBe(first);
		expect((await launch(['revoke', 'web']).exited).code).toBe(0);
		expect(await web.exited).toMatchObject({code: 1, stderr: expect.stringContaining('was revoked')});
		const next = (await serve()).link;
		expect((await fetch(new URL(`events${link.search}`, next))).status).toBe(403);
	}, 120_000);

	test('keeps the port that the system has chosen, while that is free', async () => {
		const {nextLink, serve, stored} = await startChat();
		const anyPort = ['--listen', '127.0.0.1:0'];
		const link = new URL(await nextLink(...anyPort));
		// Another test may get the system's port at any moment, so a reserved one takes its place.
		const reserved = `${(await freePorts(1))[0]}`;
		writeFileSync(stored('web-port'), readFileSync(stored('web-port'), 'utf8').replace(link.port, reserved));
		link.port = reserved;
		expect(await nextLink(...anyPort)).toBe(link.href);

		await once(closeAfterTest(createServer()).listen(Number(reserved), '127.0.0.1'), 'listening');
		const next = (await serve(...anyPort)).link;
		expect(next.port).not.toBe(reserved);
		expect(next.search).toBe(link.search);
	}, 120_000);

	test('is not the default one, which ends with its command, even if that is killed', async () => {
		const {launch, nextLink} = await startChat();
		const kept = new URL(await nextLink());
		const links = [kept];
		for (let round = 0; round < 2; round++) {
			const web = launch(['web', '--listen', kept.host]);
			await waitUntil(() => web.stdout.includes('\n'), 'the link');
			for (const {search} of links) expect((await fetch(new URL(`events${search}`, kept))).status).toBe(403);
			links.push(new URL(web.stdout.trim()));
			await web.stop('SIGKILL');
		}

		expect(await nextLink()).toBe(kept.href);
	}, 120_000);

	test('ends with another --expires, with a key that others could read, and with edited terms', async () => {
		const {nextLink, stored} = await startChat();
		const links = [await nextLink(), await nextLink('--expires', '2')];
		expect(await nextLink('--expires', '2')).toBe(links[1]);
		chmodSync(stored('web-key'), 0o644);
		links.push(await nextLink());
		const terms = JSON.parse(readFileSync(stored('web-link.json'), 'utf8'));
		writeFileSync(stored('web-link.json'), JSON.stringify({...terms, expiresAt: 8e12}));
		links.push(await nextLink());
		expect(new Set(links).size).toBe(links.length);
	}, 120_000);

	test('does not open a later chat at the same addresses', async () => {
		const {directory, cluster, nextLink} = await startChat();
		const first = await nextLink();
		await cluster.stop('SIGTERM');
		rmSync(join(directory.path, 'data'), {recursive: true});
		await directory.start(['cluster']).untilListening();
		expect(await nextLink()).not.toBe(first);
	}, 120_000);

	test('is not used again after its expiry', async () => {
		const {nextLink, stored} = await startChat();
		await nextLink('--expires', '1');
		const terms = JSON.parse(readFileSync(stored('web-link.json'), 'utf8'));
		writeFileSync(stored('web-link.json'), JSON.stringify({...terms, expiresAt: Date.now() - 1}));
		const key = readFileSync(stored('web-key'), 'utf8');
		await nextLink('--expires', '1');
		expect(readFileSync(stored('web-key'), 'utf8')).not.toBe(key);
	}, 120_000);

	test('survives a start that fails because its port is taken', async () => {
		const {launch, serve, nextLink} = await startChat();
		const {web, link} = await serve();
		const failed = await launch(['web', '--listen', link.host, '--expires', '3']).exited;
		expect(failed).toMatchObject({stdout: '', stderr: expect.stringContaining('in use')});
		await web.stop('SIGKILL');
		expect(await nextLink()).toBe(link.href);
	}, 120_000);

	test('is revoked together with a person named web', async () => {
		const {launch, nextLink} = await startChat();
		expect((await launch(['send', '--nick', 'web', 'main', 'hi']).exited).code).toBe(0);
		await nextLink();
		const first = await nextLink('--expires', '2');
		expect(await launch(['revoke', 'web']).exited).toMatchObject({
			code: 0,
			stdout: expect.stringMatching(/^web .*lost their names/m),
		});
		expect(await nextLink('--expires', '2')).not.toBe(first);
	}, 120_000);

	if (!('open' in config))
		test('is revoked while the chat is stopped', async () => {
			const {cluster, launch, nextLink} = await startChat();
			await nextLink();
			await cluster.stop('SIGTERM');
			expect(await launch(['revoke', 'web', '--timeout', '1']).exited).toMatchObject({
				code: 0,
				stdout: expect.stringContaining('is void'),
			});
		}, 120_000);

	if (!('open' in config))
		test('is not said to be revoked from another data folder', async () => {
			const {launch, nextLink} = await startChat();
			await nextLink();
			expect(await launch(['revoke', 'web'], 'other').exited).toMatchObject({
				code: 1,
				stderr: expect.stringContaining('XDG_DATA_HOME'),
			});
		}, 120_000);

	if ('open' in config)
		test('leaves no invitation behind when another --expires replaces it', async () => {
			const {launch, nextLink} = await startChat();
			await nextLink();
			await nextLink('--expires', '2');
			expect((await launch(['members']).exited).stdout.match(/\bweb\b/g)).toHaveLength(1);
		}, 120_000);

	if ('open' in config)
		test('does not survive a revocation by another operator', async () => {
			const {launch, nextLink} = await startChat();
			const first = await nextLink();
			expect((await launch(['revoke', 'web'], 'other').exited).code).toBe(0);
			expect(await nextLink()).not.toBe(first);
		}, 120_000);
});

test('`record` and `web` start with the chat from before a load test', async () => {
	const {directory, link} = await start({}, '127.0.0.1');
	await directory.run([], 'before the load\n');
	expect((await directory.run(['--batch', '1000', '--clients', '4', '--plain'])).code).toBe(0);
	const path = join(directory.path, 'chat.jsonl');
	directory.start(['record', path]);
	await waitUntil(
		() => existsSync(path) && readFileSync(path, 'utf8').includes('before the load'),
		'the message',
	);
	const {body} = await fetch(new URL(`events${link.search}`, link));
	let text = '';
	for await (const part of body!.pipeThrough(new TextDecoderStream())) {
		text += part;
		// A comment is the heartbeat.
		if (text.includes('\n:\n')) break;
	}

	expect(text).toContain('before the load');
}, 120_000);
