import {execFileSync} from 'node:child_process';
import {X509Certificate} from 'node:crypto';
import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {ownCertificate} from '../../../source/chat/device/own-certificate.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {runCommand, TestProcess} from '../test-process.ts';

const testWithOpenssl = testWithTools(['openssl']);

/**
 * Returns a new private key and its certificate in PEM. `kind` is a curve, or an argument of
 * `openssl req -newkey`.
 */
function createPair(kind: string) {
	const key = /^(?:P-|secp)/.test(kind) ? ['ec', '-pkeyopt', `ec_paramgen_curve:${kind}`] : [kind];
	const path = join(temporaryDirectory(), 'key');
	const args = ['req', '-x509', '-nodes', '-subj', '/CN=own', '-keyout', path, '-newkey', ...key];
	const cert = execFileSync('openssl', args, {encoding: 'utf8', stdio: 'pipe'});
	return {key: readFileSync(path, 'utf8'), cert};
}

/** Founds an encrypted chat of one replica, and gives it a key of this kind. Resolves with its folder. */
async function createChat(
	kind: string,
	{hasCertificate}: {readonly hasCertificate: boolean},
): Promise<string> {
	const cwd = temporaryDirectory();
	const [port] = await freePorts(1);
	const config = {f: 0, tls: true, replicas: [{id: 0, host: '127.0.0.1', port}]};
	writeFileSync(join(cwd, 'cluster.json'), JSON.stringify(config));
	expect(await runCommand(['secret'], {cwd})).toMatchObject({code: 0});
	const {key, cert} = createPair(kind);
	writeFileSync(join(cwd, 'data/secret'), key, {flag: 'a'});
	const certificate = hasCertificate ? new X509Certificate(cert).raw.toString('base64') : undefined;
	writeFileSync(join(cwd, 'cluster.json'), JSON.stringify({...config, certificate}));
	return cwd;
}

const refusal = {
	code: 2,
	stderr: expect.stringMatching(/^paxos-chat: .*private key in data\/secret .*: use an EC key.*\n$/),
};

describe("a TLS key of the operator's own", () => {
	for (const kind of ['P-384', 'P-521', 'rsa:2048', 'ed25519'])
		testWithOpenssl(`carries a chat if it is ${kind}`, async () => {
			const cwd = await createChat(kind, {hasCertificate: kind === 'ed25519'});
			expect(await runCommand(['secret'], {cwd})).toMatchObject({code: 0});
			const replica = new TestProcess(['replica', '0'], {cwd});
			onCleanup(() => replica.stop('SIGKILL'));
			await replica.untilListening();
			expect(await runCommand([], {cwd, input: 'hello\n'})).toMatchObject({code: 0});
		});

	for (const kind of ['ed25519', 'secp256k1', 'rsa:512'])
		testWithOpenssl(`gets no certificate from \`secret\` if it is ${kind}`, async () => {
			const cwd = await createChat(kind, {hasCertificate: false});
			expect(await runCommand(['secret'], {cwd})).toMatchObject(refusal);
			expect(readFileSync(join(cwd, 'cluster.json'), 'utf8')).not.toContain('certificate');
		});

	for (const kind of ['secp256k1', 'rsa:512'])
		testWithOpenssl(`is refused by a replica, and in irc.pem, if it is ${kind}`, async () => {
			const cwd = await createChat(kind, {hasCertificate: true});
			expect(await runCommand(['replica', '0'], {cwd})).toMatchObject({
				code: 2,
				stderr: expect.stringContaining('TLS cannot use'),
			});
			const {key, cert} = createPair(kind);
			writeFileSync(join(cwd, 'irc.pem'), key + cert, {mode: 0o600});
			await expect(ownCertificate(cwd)).rejects.toThrow(/^TLS cannot use the private key in .*irc\.pem/);
		});
});
