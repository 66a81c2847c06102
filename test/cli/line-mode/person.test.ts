/**
 * Line mode as a person uses it: in a terminal, and under a shell that would run whatever it leaves unread.
 */
import {generateKeyPairSync, X509Certificate} from 'node:crypto';
import {once} from 'node:events';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {createServer} from 'node:tls';
import {describe, expect, test} from '@jest/globals';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {createCertificate} from '../../../source/common/sockets/self-signed.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {pollUntil} from '../../support/wait.ts';
import {binCommand, runCommand, TestDirectory} from '../test-process.ts';
import {backspace, ctrlC, ctrlD, ctrlU, inviteBob, Person, startChat} from './person.ts';

/** Creates the folder of a joined chat whose only replica has this port, and returns its path. */
function createJoinedFolder(port: number, settings: object = {}): string {
	const path = temporaryDirectory();
	const invitation = {cluster: '0'.repeat(32), word: newWord()};
	const config = {f: 0, replicas: [{id: 0, host: '127.0.0.1', port}], invitation, ...settings};
	writeFileSync(join(path, 'cluster.json'), JSON.stringify(config));
	return path;
}

describe('line mode during an outage', () => {
	const hint = 'even /quit waits for the connection; Ctrl+C exits';
	const hintCount = ({text}: Person) => text.split(hint).length - 1;
	const untilHint = (person: Person) => person.waitUntil(text => text.includes(hint));

	/** Starts a chat that bob has joined, so that his line mode cannot start its replica. */
	async function startJoinedChat() {
		const chat = await startChat();
		await inviteBob(chat.cluster, chat.directory.path);
		const bob = new Person(chat.directory.path, '');
		await bob.ask('hello', /#1 bob: hello/);
		await bob.ask('/nick robert', /you are now robert/);
		await chat.cluster.stop(0);
		await bob.ask('/quit', /\[exit 0\]/);
		expect(hintCount(bob)).toBe(0);
		return chat;
	}

	// These three tests each wait for a timeout of 30 s, and overlap only within one block.
	test.concurrent('opens, waits for longer than a pipe or --read-only does, and says how to leave', async () => {
		const {cluster, directory, logThrough, hasShellRun} = await startJoinedChat();
		const flags = ['', '--nick robert', '| cat'];
		const people = flags.map(each => new Person(directory.path, each));
		const impatient = new Person(directory.path, '--nick robert');
		await Promise.all([...people, impatient].map(untilHint));
		// No line is complete before the limit has passed.
		for (const person of people) person.write('touch ');
		const reader = new Person(directory.path, '--read-only');
		const pipe = await directory.run([], 'piped\n');
		expect([pipe.code, await reader.untilEnd()]).toEqual([3, 3]);
		expect(pipe.stderr + reader.text).not.toContain(hint);

		impatient.write(`touch ran${ctrlC}`);
		expect(await impatient.untilEnd()).toBe(130);
		for (const [index, person] of people.entries()) person.enter(`ran ${index}`, '/quit');
		await cluster.start(0);
		expect(await Promise.all(people.map(each => each.untilEnd()))).toEqual([0, 0, 0]);
		expect((await logThrough('touch ran 0')).toSorted()).toEqual([
			'#main hello',
			...flags.map((_, index) => `#main touch ran ${index}`),
		]);
		expect(people.map(hintCount)).toEqual([1, 1, 1]);
		expect(hasShellRun()).toBe(false);
	});

	test.concurrent('keeps entered lines for longer than a pipe does, and runs them in turn', async () => {
		const {cluster, directory, openAndWrite, logThrough, hasShellRun} = await startChat();
		const bob = await openAndWrite();
		const pipe = directory.start(['--nick', 'script']);
		pipe.process.stdin!.write('piped\n');
		await bob.waitUntil(/script: piped/);
		await cluster.stop(0);
		await bob.waitUntil(/offline/);
		bob.enter('one', '/status', '/msg ann', 'touch ran', '/quit', 'touch ran');
		// Commands that send nothing answer at once.
		await bob.waitUntil(/^chat \S+ .*the next line goes to #main.*^writing to ann/ms);
		pipe.process.stdin!.write('lost\n');
		expect((await pipe.exited).code).toBe(4);
		await cluster.start(0);
		expect(await bob.untilEnd()).toBe(0);
		expect(await logThrough('touch ran')).toEqual([
			'#main hello',
			'#main piped',
			'#main one',
			'@ann touch ran',
		]);
		expect(bob.text).toContain('1 line was not sent');
		expect(hasShellRun()).toBe(false);
	});

	test.concurrent('outlasts a read that fails because only a lagging replica answers', async () => {
		const {cluster, eve, open, logThrough} = await startChat(1);
		await cluster.untilCaughtUp();
		await cluster.stop(2);
		await eve.submit('question');
		const bob = await open('--timeout 600');
		await Promise.all([cluster.stop(0), cluster.stop(1)]);
		await cluster.start(2);
		await bob.ask('/reply 1 answer', /cannot read the chat log yet; your lines are waiting/);
		await cluster.start(0);
		expect(await logThrough('answer')).toEqual(['#main question', '#main answer']);
	});

	test.each(['', '--nick other'])('reports a changed certificate (%s)', async flags => {
		const newKey = () => generateKeyPairSync('ec', {namedCurve: 'P-256'}).privateKey;
		const key = newKey();
		const cert = new X509Certificate(Buffer.from(await createCertificate(key), 'base64')).toString();
		const server = closeAfterTest(createServer({key: key.export({type: 'pkcs8', format: 'pem'}), cert}));
		server.on('secureConnection', socket => socket.destroy());
		const [port] = await freePorts(1);
		await once(server.listen(port, '127.0.0.1'), 'listening');
		const cwd = createJoinedFolder(port!, {tls: true, certificate: await createCertificate(newKey())});
		const bob = new Person(cwd, flags);
		await untilHint(bob);
		bob.write(ctrlC);
		expect(await bob.untilEnd()).toBe(130);
		expect(bob.text.match(/.*certificate.*/g)).toEqual([
			"the server's certificate has changed: ask whoever runs the chat",
		]);
	});
});

describe('an entered line', () => {
	test.each([
		['one', '2 lines were', true],
		['/reply 1 one', '3 lines were', false],
		['/delete 1', '3 lines were', false],
		['/history 5', '1 line was', true],
	])('is counted and kept from the shell if --timeout expires for "%s"', async (first, count, hasJoined) => {
		const {cluster, eve, open, hasShellRun} = await startChat();
		await eve.submit('question');
		const bob = await open('--timeout 5');
		await cluster.stop(0);
		await bob.waitUntil(/offline/);
		bob.enter(first, '', '/join #dev', 'touch ran');
		expect(await bob.untilEnd()).toBe(4);
		expect(bob.text).toMatch(new RegExp(`nothing was acknowledged for 5 s.*\n${count} not sent\n`));
		expect(bob.text).not.toContain('may or may not');
		expect(bob.text.includes('writing in #dev')).toBe(hasJoined);
		expect(hasShellRun()).toBe(false);
	});

	test('does not wait behind /nick for longer than --timeout', async () => {
		const {cluster, openAndWrite} = await startChat();
		const bob = await openAndWrite('--timeout 5');
		await cluster.stop(0);
		bob.enter('/nick robert', 'one');
		expect(await bob.untilEnd()).toBe(4);
		expect(bob.text).toMatch(/exited before your new nick was confirmed\n.*\n1 line was not sent\n/);
	});

	test('is called uncertain only if a replica has received it', async () => {
		const {cluster, openAndWrite} = await startChat(1);
		const bob = await openAndWrite('--timeout 5');
		await Promise.all([cluster.stop(1), cluster.stop(2)]);
		bob.enter('one', 'two', 'three');
		expect(await bob.untilEnd()).toBe(4);
		expect(bob.text.match(/may or may not|\d+ lines.*/g)).toEqual([
			'may or may not',
			'2 lines were not sent',
		]);
	});

	test('is counted after Ctrl+C, and is kept from the shell even after Ctrl+D', async () => {
		const {cluster, openAndWrite, hasShellRun} = await startChat();
		const bob = await openAndWrite();
		await cluster.stop(0);
		await bob.waitUntil(/offline/);
		bob.enter('one', `${ctrlD}${ctrlD}touch ran`);
		// Line mode echoes what it has read.
		await bob.waitUntil(/touch ran/);
		bob.write(ctrlC);
		expect(await bob.untilEnd()).toBe(130);
		expect(bob.text).toContain('2 lines were not sent');
		expect(hasShellRun()).toBe(false);
	});

	test.each(['', '--nick other'])(
		'is kept from the shell if the first connection fails (%s)',
		async flags => {
			const [port] = await freePorts(1);
			const cwd = createJoinedFolder(port!);
			const bob = new Person(cwd, `--timeout 2 ${flags}`);
			bob.enter('one', 'touch ran');
			expect(await bob.untilEnd()).toBe(3);
			expect(bob.text).toContain('2 lines were not sent');
			expect(existsSync(join(cwd, 'ran'))).toBe(false);
		},
	);

	test('is left to the shell once line mode has quit, and only waits to stop its replicas', async () => {
		const directory = await TestDirectory.create(0);
		const bob = new Person(directory.path, '--nick bob');
		await bob.waitUntil(/you are bob/);
		const other = directory.start(['--nick', 'ann']);
		other.process.stdin!.write('hello\n');
		await bob.waitUntil(/ann: hello/);
		await bob.ask('/quit', /waiting for 1 other client/);
		await bob.ask('touch ran', /touch ran/);
		other.process.stdin!.end();
		expect(await bob.untilEnd()).toBe(0);
		expect(existsSync(join(directory.path, 'ran'))).toBe(true);
	});
});

test('--read-only leaves the terminal to the shell after Ctrl+D', async () => {
	const {directory, eve, hasShellRun} = await startChat();
	const bob = new Person(directory.path, '--read-only');
	bob.write(`one\r${ctrlD}`);
	await bob.waitUntil(/input is ignored/);
	// That is printed before the connection exists, and earlier messages are not shown.
	await pollUntil(() => eve.submit('hello').then(() => bob.text.includes('eve: hello')), 'a printed message');
	await bob.ask('touch ran', /touch ran/);
	process.kill(bob.childPid);
	expect(await bob.untilEnd()).toBe(143);
	expect(hasShellRun()).toBe(true);
});

test('/status names a replica for as long as it is down', async () => {
	const {cluster, open} = await startChat(1);
	const bob = await open();
	const isNamed = async () => (await bob.ask('/status', /next line/)).includes('; r2 is down or cut off;');
	await cluster.stop(2);
	await pollUntil(isNamed, 'the name of r2');
	await cluster.start(2);
	await pollUntil(async () => !(await isNamed()), 'the return of r2');
});

describe('/msg with a text', () => {
	test('switches to a person, even if the message fails, but not to a room', async () => {
		const {open, logThrough} = await startChat();
		const bob = await open();
		await bob.ask('/status', /; the next line goes to #main;/);
		bob.enter('/msg ann one', 'two', '/msg Ann three', '/msg #main aside', 'four', '/msg ann: invalid');
		await bob.ask('/status', /; text is held back until you choose a conversation/);
		bob.enter('/msg nobody lost', 'lost too', '/join #main', 'last');
		expect(await logThrough('last')).toEqual([
			'@ann one',
			'@ann two',
			'@ann three',
			'#main aside',
			'@ann four',
			'#main last',
		]);
		expect(bob.text.match(/writing to \w+/g)).toEqual(['writing to ann', 'writing to nobody']);
	});
});

describe.each(['have just arrived', 'are read from the log'])('the numbers of messages that %s', source => {
	async function openWithMessages() {
		const chat = await startChat();
		const {ann, eve, open, openAndWrite} = chat;
		const first = await openAndWrite();
		await ann.submit('question', targetOf('@bob'));
		await eve.submit('riddle', targetOf('@bob'));
		await eve.submit('in dev', targetOf('#dev'));
		await eve.submit('hidden', targetOf('@ann'));
		await eve.submit('public');
		await first.waitUntil(/#6 eve: public/);
		return {...chat, bob: source === 'have just arrived' ? first : await open()};
	}

	test('cannot take a text out of a private conversation', async () => {
		const {bob, logThrough} = await openWithMessages();
		for (const [command, opener] of [
			['/reply 6', '/join #main'],
			['/reply 4', '/join #dev'],
			['/reply 3', '/msg eve'],
			['/edit 1', '/join #main'],
		]) {
			bob.enter('/msg ann');
			await bob.ask(
				`${command} slip`,
				new RegExp(`^not sent: #\\d is in another conversation; ${opener} opens it$`, 'm'),
			);
		}

		for (const position of [5, 7])
			await bob.ask(`/reply ${position} slip`, /^not sent: there is no message with this number$/m);
		bob.enter('/reply 2 typo', '/edit 7 answer', '/msg eve', '/reply 3 solution');
		expect((await logThrough('solution')).slice(6)).toEqual(['@ann typo', '@ann answer', '@eve solution']);
	});

	test('all work from a room, and a private reply or edit moves into its conversation', async () => {
		const {bob, logThrough} = await openWithMessages();
		bob.enter('/reply 4 one', 'two', '/reply 2 three', '/edit four', '/join #main', '/reply 3 five');
		bob.enter('/join #main', '/edit #9 six', 'seven');
		expect((await logThrough('seven')).slice(6)).toEqual([
			'#dev one',
			'#main two',
			'@ann three',
			'@ann four',
			'@eve five',
			'@ann six',
			'@ann seven',
		]);
		expect(bob.text.match(/writing to \w+/g)).toEqual(['writing to ann', 'writing to eve', 'writing to ann']);
	});

	test('delete a message only with an exclamation mark, after a quotation', async () => {
		const {bob, logThrough} = await openWithMessages();
		await bob.ask(
			'/delete 1',
			/^not deleted yet: \/delete 1! \(with the exclamation mark\) deletes your message "hello"$/m,
		);
		await bob.ask('/delete 6', /^only the author can/m);
		await bob.ask('/delete 5', /^there is no message with this number$/m);
		bob.enter('y');
		expect((await logThrough('y')).slice(6)).toEqual(['#main y']);
		await bob.ask('/delete 1!', /bob deleted #1/);
	});
});

describe('the bell', () => {
	const bellCount = ({rawOutput}: Person) => rawOutput.split('\u0007').length - 1;
	/**
	 * Resolves with the number of bells so far. The answer to /status follows the bells of all printed
	 * messages.
	 */
	const bellsThrough = async (person: Person, printed: RegExp) => {
		await person.waitUntil(printed);
		await person.ask('/status', /next line/);
		return bellCount(person);
	};

	test.each([
		['a private message', 'psst', targetOf('@bob')],
		['a mention in another room', '@bob psst', targetOf('#dev')],
		['a bare nick', 'psst, bob', targetOf('#main')],
		['a reply', 'psst', targetOf('#main', {reference: {kind: 'reply', position: 1}})],
	])('rings for %s', async (_, text, target) => {
		const {ann, openAndWrite} = await startChat();
		const bob = await openAndWrite();
		await ann.submit(text, target);
		expect(await bellsThrough(bob, /psst/)).toBe(1);
	});

	test("stays silent for history, topics, amendments, other messages and one's own", async () => {
		const {ann, open, openAndWrite} = await startChat();
		const otherWindow = await openAndWrite();
		await ann.submit('earlier', targetOf('@bob'));
		await ann.submit('@bob, earlier');
		const bob = await open();
		await bob.waitUntil(/@bob, earlier/);
		await bob.ask('/history 5', /ann: earlier/);
		await ann.submit('ask bob', targetOf('#dev'));
		await ann.submit('@bob', targetOf('#main', {isTopic: true}));
		await ann.submit('@bob', targetOf('#main', {reference: {kind: 'edit', position: 2}}));
		await ann.submit('', targetOf('#main', {reference: {kind: 'react', position: 1, emoji: '+1'}}));
		await ann.submit('for everybody');
		otherWindow.enter('@bob, a note', '/nick robert');
		await bob.waitUntil(/you are now robert/);
		otherWindow.enter('/msg ann last');
		expect(await bellsThrough(bob, /set the topic.*edited.*react.*a note.*robert: last/s)).toBe(0);
	});

	test('rings at most every two seconds, and then again', async () => {
		const {ann, openAndWrite} = await startChat();
		const bob = await openAndWrite();
		const startMs = performance.now();
		await pollUntil(
			async () => {
				await ann.submit('psst', targetOf('@bob'));
				return bellCount(bob) >= 2;
			},
			'the second bell',
			50,
		);
		expect(performance.now() - startMs).toBeGreaterThanOrEqual(2000);
	});

	test('rings for a message that arrives by catching up', async () => {
		const {cluster, ann, openAndWrite} = await startChat();
		const bob = await openAndWrite();
		process.kill(bob.childPid, 'SIGSTOP');
		await cluster.stop(0);
		await cluster.start(0);
		await ann.submit('missed', targetOf('@bob'));
		process.kill(bob.childPid, 'SIGCONT');
		expect(await bellsThrough(bob, /missed/)).toBe(1);
	});

	test('rings on standard error, only if that and the input are terminals, and not with --json', async () => {
		const {directory, ann, open} = await startChat();
		const piped = await open('| tee output');
		const openInShell = (command: string) =>
			new TestTerminal(['-c', command], {cwd: directory.path, program: ['sh'], columns: 400});
		const silent = [
			`${binCommand} --nick bob --plain 2> errors`,
			`${binCommand} --nick bob --json`,
			`cat | ${binCommand} --nick bob`,
		].map(openInShell);
		for (const [index, terminal] of silent.entries()) {
			terminal.write(`{"text": "window ${index}"}\r`);
			await piped.waitUntil(new RegExp(`window ${index}`));
		}

		await ann.submit('psst', targetOf('@bob'));
		expect(await bellsThrough(piped, /psst/)).toBe(1);
		await Promise.all(silent.map(terminal => terminal.waitUntil(/psst/)));
		await ann.submit('last');
		await Promise.all(silent.map(terminal => terminal.waitUntil(/last/)));
		const files = ['output', 'errors'].map(name => readFileSync(join(directory.path, name), 'utf8'));
		expect([...files, ...silent.map(({rawOutput}) => rawOutput)].join('')).not.toContain('\u0007');
	});
});

test('a line with a control character is not sent, but one that was edited at its end is', async () => {
	const {open, logThrough} = await startChat();
	const bob = await open();
	for (const key of ['\u001b[D', '\u001b', '\u0000', '\u0001', '\u009b']) {
		await bob.ask('/join #main', /writing in/);
		await bob.ask(`${key}/msg ann secret`, /^not sent: .* Backspace or Ctrl\+U$/m);
	}

	bob.enter('/join #main', 'a\ttab', '👨‍👩‍👧', `wrong${ctrlU}righx\bt`, `lasx${backspace}t`);
	expect(await logThrough('last')).toEqual(['#main a\ttab', '#main 👨‍👩‍👧', '#main right', '#main last']);
});

test('/history prints the private messages that the start has left out', async () => {
	const {ann, eve, open, openAndWrite} = await startChat();
	const first = await openAndWrite();
	await first.ask('/history 5', /^you have no private messages$/m);
	await first.ask('/history', /as in \/history 50$/m);
	await first.ask('/h', /^\/help .*^\/history <count>: print.*^\/\/ begins/ms);
	await first.ask('/help history', /^\/help history\n\/history <count>: print/m);
	await ann.submit('cancelled', targetOf('@bob'));
	for (let index = 1; index <= 9; index++) await eve.submit(`riddle ${index}`, targetOf('@bob'));
	const second = await open();
	await second.waitUntil(/cancelled.*riddle 9/s);
	await second.ask('/status', /next line/);
	expect(second.text).not.toContain('left out');

	await eve.submit('riddle 10', targetOf('@bob'));
	const bob = await open();
	await bob.waitUntil(/riddle 10\nearlier private messages are left out; \/history 50 prints the last 50\n/);
	expect(bob.text).not.toContain('cancelled');
	expect((await bob.ask('/history 2', /left out/)).match(/riddle \d+/g)).toEqual(['riddle 9', 'riddle 10']);
	const all = await bob.ask('/history 50', /riddle 10/);
	expect(all).toMatch(/^\/history 50\n#2 @ann ann: cancelled\n(?:#\d+ @eve eve: riddle \d+\n){10}$/);
});

test('in a pipe, commands and control characters are still text', async () => {
	const {directory, logThrough} = await startChat();
	await runCommand([], {cwd: directory.path, input: '/history 5\nform\ffeed\n'});
	expect(await logThrough('form\ffeed')).toEqual(['#main /history 5', '#main form\ffeed']);
});
