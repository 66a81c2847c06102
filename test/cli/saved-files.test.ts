/** Files and pastes as people save them give the same result as clean ones. */
import {globSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import * as v from 'valibot';
import {StateFile} from '../../cli/saved/state-file.ts';
import {openInEditor} from '../../cli/tui/side-actions.ts';
import {readStoredIdentity} from '../../source/chat/device/identity-file.ts';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {readSecret} from '../../source/chat/model/configuration/cluster-secret.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {TestTerminal} from '../support/terminal.ts';
import {Machine} from './commands/enrolled-machines.ts';
import {runCommand, TestProcess} from './test-process.ts';

const windows = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
const utf16 = (text: string): Buffer => Buffer.from(windows(text), 'utf16le');

describe.each<[string, (text: string) => Buffer]>([
	['UTF-8 with a mark', text => Buffer.from(windows(text))],
	['UTF-16LE', utf16],
	['UTF-16BE', text => utf16(text).swap16()],
])('in %s', (_, encode) => {
	const resave = (path: string) => writeFileSync(path, encode(readFileSync(path, 'utf8')));

	test('an identity, a secret and irc.pem keep their keys', async () => {
		const data = temporaryDirectory();
		writeFileSync(join(data, 'secret'), `${'ab'.repeat(32)}\n`, {mode: 0o600});
		const read = async () => [
			(await readStoredIdentity(data)).word,
			await readSecret({data}),
			await readSecret({data, secretFile: join(data, 'secret')}),
			(await ownCertificate(data)).cert.replaceAll('\r', ''),
		];
		const clean = await read();
		for (const name of ['identity', 'secret', 'irc.pem']) resave(join(data, name));
		expect(await read()).toEqual(clean);
	});

	test('the settings are not damaged', () => {
		const path = join(temporaryDirectory(), 'state.json');
		writeFileSync(path, encode('{"room": "#köln"}\n'));
		const schema = v.object({room: v.string()});
		expect(new StateFile(path, {whole: schema, salvaged: schema}).read()).toEqual({room: '#köln'});
	});

	test('a draft comes back from the editor', async () => {
		const path = join(temporaryDirectory(), 'saved');
		writeFileSync(path, encode('Grüße 😀'));
		const visual = process.env.VISUAL ?? '';
		onCleanup(() => void Object.assign(process.env, {VISUAL: visual}));
		process.env.VISUAL = `cp '${path}'`;
		expect(await openInEditor({type: 'edit', conversation: '#main', text: ''})).toMatchObject({
			text: 'Grüße 😀',
		});
	});
});

/** Creates a cluster from a cluster.json in UTF-16 that has comments and trailing commas. */
async function found(f: number) {
	const ant = new Machine();
	const replicas = (await freePorts(2 * f + 1)).map(
		(port, id) => `    {"id": ${id}, "host": "127.0.0.1", "port": ${port}}, // rack ${id}\n`,
	);
	const text = `{\n  // "certificate": "old"\n  "f": ${f}, "tls": true, "open": false,\n  "replicas": [\n${replicas.join('')}  ],\n}\n`;
	writeFileSync(join(ant.path, 'cluster.json'), utf16(text));
	await ant.must('secret');
	return {ant, text: windows(text).slice(1)};
}

test('secret, ticket and enroll keep the comments and the layout of cluster.json', async () => {
	const {ant, text} = await found(1);
	const edited = ant.read('cluster.json');
	expect(edited.replace(/ {2}"certificate": "\S{100,}",\r\n/, '')).toBe(text);
	const bee = new Machine();
	const bound = edited.replace('}, // rack 1', ', "bind": "0.0.0.0"}, // rack 1');
	writeFileSync(join(bee.path, 'cluster.json'), bound.replace(/"certificate": "\S{100,}",/, ''));
	const input = utf16(`Here it is:\n\n\`${(await ant.must('ticket')).trim()}\`.\n`);
	expect(await runCommand(['enroll', '--id', '1'], {cwd: bee.path, input})).toMatchObject({code: 0});
	expect(bee.read('cluster.json')).toBe(bound);
}, 120_000);

test('join finds one invitation in a text, and --json reads UTF-16 with blank lines', async () => {
	const {ant} = await found(0);
	await ant.start('0');
	await ant.untilHealthy();
	const [bob, eve] = [(await ant.must('invite bob')).trim(), (await ant.must('invite eve')).trim()];
	const cwd = temporaryDirectory();
	const options = {cwd, environment: {XDG_DATA_HOME: cwd}};
	const run = (line: string, input: string) => runCommand(line.split(' '), {...options, input: utf16(input)});
	expect(await run('join', `${bob}\n${eve}\n`)).toMatchObject({
		code: 2,
		stderr: expect.stringContaining('several different invitations'),
	});

	const terminal = new TestTerminal(['join'], options);
	await terminal.waitUntil(/paste the invitation/);
	terminal.write(`Hello,\r\r${bob.replaceAll(/.{1,60}/g, '> $&\r')}\rSee you\r`);
	expect(await terminal.waitForExit()).toBe(0);
	expect(terminal.rawOutput).not.toContain('incomplete');

	const config = join(cwd, globSync('paxos-chat/chats/*/cluster.json', {cwd})[0]!);
	const commented = readFileSync(config, 'utf8').replace('"id": 0,', '"id": 0, // ant');
	writeFileSync(config, commented);
	// The input stays open, as that of ssh does.
	const again = new TestProcess(['join', '--force'], options);
	onCleanup(() => again.stop('SIGKILL'));
	again.process.stdin!.write(utf16(`Use "${bob}".\n`));
	expect(await again.exited).toMatchObject({code: 0});
	expect(readFileSync(config, 'utf8')).toBe(commented);

	const {code, stdout} = await run('--json', '\n \n{"text": "Grüße 😀"}\n\n');
	expect([code, stdout.match(/"line":\d+,"status":"\w+"/g)]).toEqual([0, ['"line":3,"status":"ok"']]);
	expect(await ant.must('export')).toContain('Grüße 😀');
}, 120_000);
