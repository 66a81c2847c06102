/** In line mode, a text goes where it was meant, whole, or it is shown and kept. */
import {existsSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {startCluster} from '../../chat/server/test-cluster.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {pollUntil} from '../../support/wait.ts';
import {binCommand, runCommand} from '../test-process.ts';
import {backspace, ctrlC, ctrlD, inviteBob, Person, startChat} from './person.ts';

const pasted = (text: string) => `\u001b[200~${text}\u001b[201~`;

test.each([
	['/quit', '/quit\r'],
	['Ctrl+D', ctrlD],
	['Ctrl+C', ctrlC],
])('a member who is revoked in the middle of a line stays until %s', async (_, keys) => {
	const cluster = await startCluster(0, {open: false});
	const cwd = temporaryDirectory();
	await inviteBob(cluster, cwd);
	const bob = new Person(cwd, '');
	await bob.ask('hello', /#1 bob: hello/);
	bob.write('the plan is; ');
	await cluster.connect({credentials: await cluster.operator()}).administer({type: 'revoke'}, 'bob');
	await bob.waitUntil(/nothing more is sent: .*\/quit exits/);
	await bob.ask('touch ran', /^not sent; \/quit exits$/m);
	bob.write(keys);
	expect(await bob.untilEnd()).not.toBe(0);
	expect(bob.text).toContain('1 line was not sent');
	expect(existsSync(join(cwd, 'ran'))).toBe(false);
});

describe('the lines after a refused one', () => {
	test.each(['/mgs ann head', '/msg ann: head', '/msg ann, eve head', '/reply 99 head'])(
		'are held back with "%s" until they are sent to a chosen conversation',
		async first => {
			const {openAndWrite, logThrough} = await startChat();
			const bob = await openAndWrite();
			await bob.ask(first, /^held back as 1: .*head$/m);
			await bob.waitUntil(/^it is kept as plain text, and will not run as a command$/m);
			await bob.ask('one', /^held back as 2: one$/m);
			await bob.ask('/status', /text is held back until you choose a conversation/);
			await bob.ask('two', /^held back as 3: two$/m);
			await bob.ask('/send 2', /^not sent: it may be private; \/msg NICK and then \/send 2/m);
			bob.enter('/join #main', 'public');
			await bob.ask('/send 1', /^not sent: it may be private; .*\/send 1! .* sends it to #main$/m);
			bob.enter('/send 1!', '/msg ann', '/send 2', '/send 3');
			expect((await logThrough('two')).slice(1)).toEqual([
				'#main public',
				`#main ${first}`,
				'@ann one',
				'@ann two',
			]);
		},
	);

	test('leave the private conversation in which they were typed only when confirmed, also in a later window', async () => {
		const {open, logThrough} = await startChat();
		const first = await open();
		await first.ask('/msg ann', /^writing to ann, privately/m);
		await first.ask('/foo bar', /foo/);
		await first.ask('one', /^if it is not for ann, enter \/msg NICK and \/send 1, and confirm; /m);
		await first.ask('two', /^held back as 2: two$/m);
		first.enter('/quit');
		await first.untilEnd();

		const bob = await open();
		bob.enter('/msg eve');
		await bob.ask(
			'/send 1',
			/^not sent: it was typed while you wrote to ann, .*\/send 1! .* to eve, privately$/m,
		);
		bob.enter('/send 1!', '/msg ann', '/send 2');
		expect(await logThrough('two')).toEqual(['@eve one', '@ann two']);
	});

	test('are not held if the line has named nobody', async () => {
		const {open, logThrough} = await startChat();
		const bob = await open();
		bob.enter('/history 0', '/nick', 'one', '/hlep', 'two', '/part nowhere', '\u001b[A', 'three');
		expect(await logThrough('three')).toEqual(['#main one', '#main two', '#main three']);
	});

	test('share a number only with the other lines of their read, which may be a paste', async () => {
		const {open, logThrough} = await startChat();
		const bob = await open();
		bob.write('/mgs ann\rone\rtwo\r');
		await bob.waitUntil(/^held back as 1: one\nheld back as 1: two$/m);
		await bob.ask('lunch', /^held back as 2: lunch$/m);
		bob.enter('/send 2!', '/msg ann', '/send 1');
		expect(await logThrough('two')).toEqual(['#main lunch', '@ann one', '@ann two']);
	});

	test('are held back in an outage too', async () => {
		const {cluster, openAndWrite, logThrough} = await startChat();
		const bob = await openAndWrite();
		await cluster.stop(0);
		bob.enter('waits', '/mgs ann', 'secret');
		await bob.waitUntil(/^held back as 1: secret$/m);
		await cluster.start(0);
		await bob.ask('/drop 1', /^dropped 1 line; the next line goes to #main$/m);
		bob.enter('last');
		expect(await logThrough('last')).toEqual(['#main hello', '#main waits', '#main last']);
	});

	test('stay held after the refused one is dropped, and edit no other message', async () => {
		const {openAndWrite, logThrough} = await startChat();
		const bob = await openAndWrite();
		bob.enter('/msg ann kept', '/join #main', '/edti a b', '/edit fixed');
		await bob.ask('/drop 1', /^dropped 1 line; text is held back/m);
		bob.enter('/msg ann');
		await bob.ask('/send 2', /^not sent: its \/edit could change another message/m);
		bob.enter('last');
		expect(await logThrough('last')).toEqual(['#main hello', '@ann kept', '@ann last']);
	});

	test('are not held after a path, nor if they repeat a public reply', async () => {
		const {openAndWrite, logThrough} = await startChat();
		const bob = await openAndWrite();
		bob.enter('/usr/bin is full', '//usr/bin is full', '/reply 1', '/reply 1 yes');
		expect(await logThrough('yes')).toEqual(['#main hello', '#main /usr/bin is full', '#main yes']);
	});

	test('stay private in the next window', async () => {
		const {open, logThrough} = await startChat();
		const first = await open();
		first.enter('/mgs ann head', 'secret', '/quit');
		await first.untilEnd();
		const bob = await open();
		await bob.ask('/send 2', /^not sent: it may be private/m);
		bob.enter('/msg ann', '/send 2');
		expect(await logThrough('secret')).toEqual(['@ann secret']);
	});

	test('are one message if the terminal marks them as a paste', async () => {
		const {open, logThrough} = await startChat();
		const bob = await open();
		await bob.ask(`/mgs ann ${pasted('head\nsecret')}`, /unknown command/);
		bob.enter(`/msg ann ${pasted('one\ntwo')}`);
		expect(await logThrough('one\ntwo')).toEqual(['@ann one\ntwo']);
	});
});

test('/edit without a number is refused after a message to another room', async () => {
	const {openAndWrite, logThrough} = await startChat();
	const bob = await openAndWrite();
	bob.enter('/msg #dev tpyo');
	await bob.ask('/edit typo', /^not sent: your last message went to #dev, so give \/edit a number$/m);
	bob.enter('/edit #2 typo');
	expect(await logThrough('typo')).toEqual(['#main hello', '#dev tpyo', '#dev typo']);
});

describe('a question', () => {
	test('about /msg inside a line holds the line back until /send', async () => {
		const {open, logThrough} = await startChat();
		const bob = await open();
		await bob.ask('try /msg ann hi', /^not sent: Send to #main\? .*^held back as 1: try \/msg ann hi$/ms);
		bob.enter('/join #main', 'first', '/send 1');
		expect(await logThrough('try /msg ann hi')).toEqual(['#main first', '#main try /msg ann hi']);
	});

	test('about /edit with a number quotes the message', async () => {
		const {openAndWrite, logThrough} = await startChat();
		const bob = await openAndWrite();
		await bob.ask('second', /#2 bob: second/);
		await bob.ask(
			'/edit 1 more is coming',
			/^not sent: Replace #1\? bob: hello.*^\/send 1 answers "replace"/ms,
		);
		bob.enter('/join #main', '/edit #1 hi', '/send 1');
		expect((await logThrough('more is coming')).slice(2)).toEqual(['#main hi', '#main more is coming']);
	});
});

test('an invitation is refused in a room', async () => {
	const {open, logThrough} = await startChat();
	const bob = await open();
	await bob.ask(`invitation-${'a2'.repeat(16)}`, /the text contains an invitation/);
	await bob.ask('last', /bob: last/);
	expect(await logThrough('last')).toEqual(['#main last']);
});

describe('a pipe', () => {
	test.each(['/msg ann code', '/msg ann', ' /query ann code', '/reply 1 code', '／msg ann code'])(
		'stops at "%s"',
		async line => {
			const {directory, eve, logThrough} = await startChat();
			const {code, stderr} = await runCommand([], {
				cwd: directory.path,
				input: `/usr/bin is full\n${line}\ncode\n`,
			});
			expect([code, stderr]).toEqual([2, expect.stringContaining('line 2: looks private')]);
			await eve.submit('last');
			expect(await logThrough('last')).toEqual(['#main /usr/bin is full', '#main last']);
		},
	);
});

test('a line is stored as it was shown, even if it is long or the terminal knows no UTF-8', async () => {
	const {directory, logThrough} = await startChat();
	const script = `stty -iutf8; ${binCommand} --plain --nick bob`;
	const bob = new TestTerminal(['-c', script], {cwd: directory.path, program: ['sh']});
	await bob.waitUntil(/you are bob/);
	const long = `START ${'word '.repeat(900)}END`;
	bob.write(`answer да${backspace}${backspace}no\r${long}\rlast\r`);
	const [first, ...rest] = (await logThrough('last')).map(row => row.replace('#main ', ''));
	expect(first).toBe('answer no');
	expect(rest.join(' ').split(/\s+/)).toEqual([...long.split(' '), 'last']);
});

describe('text that is not sent when the window closes', () => {
	test('is offered by the next window: messages, held lines and the draft', async () => {
		const {cluster, open, openAndWrite, logThrough} = await startChat();
		const first = await openAndWrite();
		await cluster.stop(0);
		await first.waitUntil(/offline/);
		first.write('/msg ann\rqueued\rheld\u001b[A\rdraft');
		await first.waitUntil(/held back as 1: held/);
		process.kill(first.childPid, 'SIGHUP');
		await first.waitUntil(/3 lines were not sent/);
		await cluster.start(0);
		const bob = await open();
		await bob.waitUntil(
			/held back as 1: held.*held back as 2: draft.*\/resend 1 sends it to ann, privately/s,
		);
		await bob.ask('/send 1', /^not sent: it was typed while you wrote to ann, privately/m);
		bob.enter('/resend 1', '/msg ann', '/send 1', '/send 2');
		expect(await logThrough('draft')).toEqual(['#main hello', '@ann queued', '@ann held', '@ann draft']);
	});

	test('is not posted later by a process that has outlived its terminal', async () => {
		const {cluster, directory, eve, open, logThrough} = await startChat();
		const script = `trap '' HUP; exec ${binCommand} --plain --nick bob > output 2>&1`;
		const window = new TestTerminal(['-c', script], {cwd: directory.path, program: ['sh']});
		window.write('hello\r');
		await logThrough('hello');
		await cluster.stop(0);
		await pollUntil(
			() => readFileSync(join(directory.path, 'output'), 'utf8').includes('offline'),
			'the outage',
		);
		window.write('late\r');
		await window.waitUntil(/late/);
		window.hangUp();
		await window.exited;
		await cluster.start(0);
		await (await open()).waitUntil(/\/resend 1 sends it to #main, and \/cancel 1 drops it: late/);
		await eve.submit('last');
		expect(await logThrough('last')).toEqual(['#main hello', '#main last']);
	});
});

test('Ctrl+Z keeps the draft for fg, and lets the shell end line mode with kill', async () => {
	const {directory, open, logThrough} = await startChat();
	const shell = new TestTerminal(['--norc', '-b'], {cwd: directory.path, program: ['bash'], columns: 200});
	const suspend = async (count: number) => {
		shell.write('\u001a');
		await shell.waitUntil(() => shell.text.split('Stopped').length > count);
	};
	shell.write(`${binCommand} --plain --nick bob\r`);
	await shell.waitUntil(/you are bob/);
	shell.write('one ');
	await suspend(1);
	shell.write('fg\r');
	await shell.waitUntil(/fg\n.*one/s);
	shell.write('two\r');
	expect(await logThrough('one two')).toEqual(['#main one two']);
	shell.write('three');
	await suspend(2);
	shell.write('kill %1\r');
	await shell.waitUntil(/Terminated/);
	await (await open()).waitUntil(/held back as 1: three/);
});
