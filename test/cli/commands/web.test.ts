import {X509Certificate} from 'node:crypto';
import {once} from 'node:events';
import {renameSync} from 'node:fs';
import {get} from 'node:https';
import {join} from 'node:path';
import {connect} from 'node:tls';
import {describe, expect, test} from '@jest/globals';
import {ownCertificate} from '../../../source/chat/directory/certificate.ts';
import {onCleanup} from '../../support/cleanup.ts';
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
