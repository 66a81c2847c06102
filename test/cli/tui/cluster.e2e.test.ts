import {readFileSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {shellQuote} from '../../../source/common/platform.ts';
import {parseLog} from '../../../source/load/history-checker.ts';
import {runLoad} from '../../../source/load/load-generator.ts';
import {Supervisor} from '../../../source/supervisor/supervisor.ts';
import {hostile} from '../../common/text/hostile-text.ts';
import {TcpProxies} from '../../soak/harness/tcp-proxies.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

const escapeByte = '\u001b';
const withoutControls = /^(?:[\r\n]|\P{Cc})*$/u;
/**
 * Removes the one request to mark pastes, and its reset, which line mode sends to a terminal that it reads.
 */
const withoutPasteMode = (output: string) =>
	output.replace(`${escapeByte}[?2004h`, '').replace(`${escapeByte}[?2004l`, '');
/** Extracts each replica's applied slot from the replica table. */
const appliedSlots = (text: string) =>
	[...text.matchAll(/r\d +● up +\d+ +r\d +(\d+) /g)].map(([, slot]) => slot);
const hashes = (text: string) => [...text.matchAll(/ r\d +\d+ +([0-9a-f]{8}) /g)].map(([, hash]) => hash);

describe('TUI on a running cluster', () => {
	let directory: TestDirectory;
	let cluster: ClusterConfig;
	let replicas: Supervisor;
	const printed: string[] = [];
	const open = (words: readonly string[] = [], options: object = {}) =>
		new TestTerminal(words, {cwd: directory.path, ...options});

	beforeAll(async () => {
		directory = await TestDirectory.create(1);
		const configPath = resolve(directory.path, 'cluster.json');
		cluster = readConfig(configPath);
		replicas = new Supervisor({
			configPath,
			dataDirectory: resolve(directory.path, 'data'),
			extraArguments: ['--faults'],
			output: (_id, line) => printed.push(line),
			script: resolve('cli/bin.js'),
		});
		onCleanup(() => replicas.stop(0));
		await Promise.all(cluster.replicas.map(({id}) => replicas.launch(id)));
	});

	const logPath = (id: number) => join(directory.path, 'data', `replica-${id}`, 'chat.jsonl');
	const lines = (id: number) => parseLog({replica: id, bytes: readFileSync(logPath(id))}).messages;
	const lastMessage = () => lines(0).at(-1)?.text;

	test('shows that it is looking for the replicas at startup, without a false alarm', async () => {
		// Block all replies until the TUI has shown that it is looking for the replicas.
		const proxies = closeAfterTest(new TcpProxies());
		await proxies.open(cluster.replicas);
		const links = cluster.replicas.map(({id}) => [id, (id + 1) % 3] as const);
		proxies.cut(links);
		const delayed = cluster.replicas.map(each => ({...each, port: proxies.port(each.id, (each.id + 1) % 3)}));
		const path = join(directory.path, 'delayed.json');
		writeFileSync(path, JSON.stringify({f: cluster.f, replicas: delayed}));
		// With --read-only the TUI never starts replicas, however long the probe takes.
		const screen = open(['--config', path, '--read-only'], {columns: 80, rows: 24});
		await screen.waitUntil(/looking for the replicas/);
		proxies.cut([]);
		await screen.waitUntil(/identical up to/);
		// The raw output covers every frame since startup, including colours.
		expect(screen.rawOutput).not.toMatch(/NO QUORUM|\bdown\b|starting/);
		expect(screen.rawOutput).not.toMatch(/\u001b\[(?:\d+;)*31m/);
	});

	test('shows equal hashes after 200 messages, and a frozen replica as silent until it catches up', async () => {
		const wide = open(['--nick', 'alice']);
		const small = open(['--nick', 'bob'], {columns: 80, rows: 24});
		await Promise.all([wide.waitUntil(/up 3\/3/), small.waitUntil(/● online/)]);
		const {report} = await runLoad({
			cluster,
			messages: 200,
			clients: 10,
			messageBytes: 40,
			nick: 'load',
			timeoutMs: 20_000,
		});
		expect(report.acknowledged).toBe(200);
		await waitUntil(() => [0, 1, 2].every(id => lines(id).length === 200), 'the same length of all logs');
		const lastSlot = lines(0).at(-1)!.slot;
		await wide.waitUntil(text => {
			const shownHashes = hashes(text);
			const upTo = Number(/identical up to (?:slot )?(\d+) on r0 r1 r2/.exec(text)?.[1] ?? 0);
			const [last] = appliedSlots(text);
			return (
				upTo > 10 &&
				upTo >= lastSlot &&
				upTo === Number(last) &&
				shownHashes.length === 3 &&
				new Set(shownHashes).size === 1
			);
		});
		const [last] = appliedSlots(wide.text);
		await small.waitUntil(new RegExp(`identical up to (slot )?${last} `));
		// Compare the log files too, not only the hashes on screen.
		expect(new Set([0, 1, 2].map(id => readFileSync(logPath(id), 'utf8'))).size).toBe(1);
		for (const screen of [wide, small]) expect(screen.scrollback).toBe(0);

		const pid = replicas.pid(2)!;
		process.kill(pid, 'SIGSTOP');
		try {
			await wide.waitUntil(/r2 +\? silent/);
			expect(wide.text).toMatch(/up 2\/3/);
			await wide.type('said while r2 sleeps\r');
			await wide.waitUntil(/✓ said while r2 sleeps +(decided )?#\d+/);
			await small.waitUntil(/alice @ said while r2 sleeps|alice +said while r2 sleeps/);
		} finally {
			process.kill(pid, 'SIGCONT');
		}

		await wide.waitUntil(/up 3\/3/);
		await wide.waitUntil(text => {
			const slots = appliedSlots(text);
			return (
				slots.length === 3 && new Set(slots).size === 1 && /identical up to slot \d+ on r0 r1 r2/.test(text)
			);
		});
	});

	test('sends several typed or pasted lines as one message', async () => {
		const screen = open(['--nick', 'alice'], {columns: 80, rows: 24});
		await screen.waitUntil(/● online/);
		await screen.type('first');
		screen.write(`${escapeByte}\r`);
		await screen.type('second\nthird');
		await screen.waitUntil(/alice> first[\s│]+second[\s│]+third/);
		screen.write('\r');
		await waitUntil(() => lastMessage() === 'first\nsecond\nthird', 'what was typed');
		await screen.waitUntil(/alice ✓ first[\s│]+┊ second[\s│]+┊ third .*#\d+/);
		screen.write(`${escapeByte}[200~a\r\nb\rc${escapeByte}[201~`);
		await screen.waitUntil(/alice> a[\s│]+b[\s│]+c/);
		screen.write('\r');
		await waitUntil(() => lastMessage() === 'a\nb\nc', 'the paste of three lines');
		const many = Array.from({length: 30}, (_, index) => `line ${index + 1}`);
		const paste = `${escapeByte}[200~${many.join('\r')}${escapeByte}[201~`;
		screen.write(paste);
		await screen.waitUntil(/line 30 +│/);
		screen.write('\r');
		await waitUntil(() => lastMessage() === many.join('\n'), 'the paste of thirty lines');
		await screen.waitUntil(/20 more lines \(Alt\+M\)/);
		const halves = ['a', 'b'].map(letter => `${letter} `.repeat(1250).trim());
		screen.write(`${escapeByte}[200~${halves.join('\r')}${escapeByte}[201~`);
		await screen.waitUntil(/b b b/);
		const before = lines(0).length;
		screen.write('\r');
		await waitUntil(() => lastMessage() === halves[1], 'the second part of a paste of 5,000 bytes');
		expect(lines(0)).toHaveLength(before + 2);
		expect(screen.overflowCount).toBe(0);
	});

	test('stores hostile text unchanged in every chat log, and escaped in files and output', async () => {
		const texts = hostile.map(([, text]) => text.toWellFormed()).filter(text => text !== '');
		const client = new Client({cluster});
		const session = client.session('eve');
		for (const {status} of await Promise.all(texts.map(text => session.submit(text))))
			expect(status).toBe('ok');
		client.close();
		const size = lines(0).length;
		await waitUntil(() => [0, 1, 2].every(id => lines(id).length === size), 'the same length of all logs');
		const logs = [0, 1, 2].map(id => readFileSync(logPath(id), 'utf8'));
		expect(new Set(logs).size).toBe(1);
		// Letters of all scripts are readable in the file; control and format characters are escaped.
		expect(logs[0]!.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}]/u);
		expect(
			lines(0)
				.slice(-texts.length)
				.map(({text}) => text),
		).toEqual(texts);
		expect(printed.join('\n')).toMatch(/^[\n -~]*$/);
	});

	test('works with pipes, files and closed input, without escape sequences', async () => {
		writeFileSync(join(directory.path, 'in'), 'from a file\nand more\n');
		const read = `${shellQuote(process.execPath)} -e 'const {acknowledged, replicas} = JSON.parse(require("fs").readFileSync(0)); console.log("read " + (acknowledged ?? replicas.length))'`;
		const script = `
			"$@" < in; echo "file: code $?"
			"$@" <&-; echo "closed: code $?"
			"$@" --batch 50 --clients 5 --size 40 --json 2> progress | ${read}
			"$@" monitor --once --json | ${read}
			"$@" | tee piped; echo "all done"`;
		const screen = open(['--nick', 'pat'], {
			program: ['/bin/sh', '-c', script, 'sh', process.execPath, resolve('cli/bin.js')],
		});
		await screen.waitUntil(
			/#\d+ pat: from a file\n#\d+ pat: and more\nfile: code 0\nclosed: code 0\nread 50\nread 3\n/,
		);
		screen.write('typed\r');
		await screen.waitUntil(/#\d+ pat: typed/);
		screen.write('\u0004');
		await screen.waitUntil(/all done/);
		expect(await screen.waitForExit()).toBe(0);
		const piped = readFileSync(join(directory.path, 'piped'), 'utf8');
		expect(piped).toContain('pat: typed');
		expect(piped).toMatch(withoutControls);
		// Only the last command reads from the terminal.
		expect(withoutPasteMode(screen.rawOutput)).toMatch(withoutControls);
	});

	test('switches replicas on request and after a crash, and sends queued messages later', async () => {
		const screen = open(['--nick', 'alice']);
		const [, first] = /online via r(\d)/.exec(await screen.waitUntil(/online via r\d/))!;
		const next = first === '2' ? 1 : 2;
		await screen.waitUntil(/up 3\/3/);
		await screen.type(`/connect r${next}\r`);
		await screen.waitUntil(new RegExp(`^ local:.*online via r${next}`));
		await replicas.kill(next);
		await screen.waitUntil(new RegExp(`^ local:.*online via r(?!${next})`));
		await screen.waitUntil(new RegExp(`r${next} +✗ down`));
		await Promise.all([0, 1, 2].filter(id => id !== next).map(id => replicas.kill(id)));
		await screen.waitUntil(/✗ offline/);
		await screen.waitUntil(/retry in \ds/);
		await screen.waitUntil(/offline; \/restart starts them again/);
		await screen.type('is anybody there?\r');
		await screen.waitUntil(/is anybody there\? +queued/);
		await Promise.all([0, 1, 2].map(id => replicas.launch(id)));
		await screen.waitUntil(/✓ is anybody there\? +(decided )?#\d+/);
		await screen.waitUntil(/up 3\/3/);
		expect(screen.text.match(/is anybody there\?/g)).toHaveLength(1);
	});

	test('scrolls with the wheel only once it is enabled, and runs commands from the menu', async () => {
		const screen = open(['--nick', 'alice'], {columns: 80, rows: 24});
		const client = new Client({cluster});
		const session = client.session('writer');
		await Promise.all(Array.from({length: 40}, (_, index) => session.submit(`line ${index}`)));
		client.close();
		// The TUI's replica may not have applied the last message yet when the writer gets its acknowledgement.
		await screen.waitUntil(text => text.includes(' line 39') && text.match(/ line \d/g)!.length > 5);
		expect(screen.isMouseTracked).toBe(false);
		// Mouse wheel and focus events have no effect while mouse support is off.
		screen.write(`${escapeByte}[<64;10;5M${escapeByte}[O${escapeByte}[I`);
		await screen.type('draft');
		await screen.waitUntil(/alice> draft +│/);
		expect(screen.text).not.toContain('↓');
		await screen.type('\u0015/set mouse on\r');
		await screen.waitUntil(() => screen.isMouseTracked);
		screen.write(`${escapeByte}[<64;10;5M${escapeByte}[<64;10;5M`);
		// Messages may count as unread, because earlier tests ran the TUI as the same user.
		await screen.waitUntil(/↓ 6 more(, 6 new)? /);
		screen.write(
			`${escapeByte}[<65;10;5M${escapeByte}[<65;10;5M${escapeByte}[<0;10;5M${escapeByte}[<0;10;5m`,
		);
		await screen.waitUntil(text => !text.includes('↓'));
		await screen.type('/set mouse off\r');
		await screen.waitUntil(text => !screen.isMouseTracked && /alice> *│/.test(text));
		screen.write('\u0007');
		await screen.waitUntil(/Commands and keys/);
		await screen.type('what happened');
		await screen.waitUntil(/▸ \/events/);
		await screen.type('\r');
		await screen.waitUntil(/^╭─ Events[^╭]*$(?![\s\S]*alice>)/m);
		await screen.type('?plain');
		await screen.waitUntil(/▸ \/plain/);
		await screen.type('\r');
		await screen.waitUntil(/any key: back to the chat/);
	});

	test('keeps messages in order behind a hole that its own /skip did not create', async () => {
		const screen = open(['--nick', 'alice'], {columns: 80, rows: 24});
		await screen.waitUntil(/leader r\d +up 3\/3/);
		await screen.type('before the skip\r');
		await screen.waitUntil(/✓ before the skip/);
		await screen.type('/skip!\r');
		await screen.waitUntil(() => /skips slot \d+/.test(screen.rawOutput));
		await screen.type('/heal\r');
		await screen.waitUntil(() => screen.rawOutput.includes('healed'));
		await screen.type('no hole\r');
		await screen.waitUntil(/✓ no hole/);
		expect(await directory.run(['skip'])).toMatchObject({code: 0});
		try {
			await screen.type('first\r');
			await screen.waitUntil(/╰─ waiting: slot \d+ is a hole/);
			await screen.type('second\r');
			await screen.waitUntil(/second +queued, \ds/);
		} finally {
			await directory.run(['heal']);
		}

		await screen.waitUntil(/✓ first[\s\S]*✓ second/);
	});

	test('refuses all messages and fault commands with --read-only', async () => {
		const screen = open(['--read-only']);
		await screen.waitUntil(/up 3\/3/);
		for (const command of ['/kill r0', '/skip', '/restart r1', '/me waves', '/batch 5']) {
			await screen.type(`${command}\r`);
			await screen.waitUntil(/read-only: restart without --read-only/);
			screen.write('\u0015');
			await screen.waitUntil(/read-only> +│/);
		}

		await screen.type('hello\r');
		await screen.waitUntil(/read-only: restart without --read-only/);
		screen.write(`\u0015${escapeByte}[Z`);
		await screen.waitUntil(/Esc chat/);
		for (const key of ['K', 'R', 'S', 'L', 'I', 'H']) {
			await screen.type(key);
			await screen.waitUntil(/read-only/);
			expect(screen.text).not.toMatch(/Kill replica|Restart replica|its next free slot|Lose \d|Isolate/);
			// Dismiss the error with another key, so that the next iteration cannot match a stale one.
			screen.write('j');
			await screen.waitUntil(/Esc chat/);
		}

		expect(screen.text).toMatch(/up 3\/3/);
	});

	test('--plain prints no load messages, and no escape sequence but the one for pastes', async () => {
		const screen = open(['--plain', '--nick', 'alice']);
		// The terminal buffers input until the program reads it.
		screen.write('hello from a screen reader\r');
		await screen.waitUntil(
			/you are alice, in #main of the chat \S+; \/help lists the commands[\s\S]*#\d+ alice: hello from a screen reader/,
		);
		screen.write('/status\r');
		await screen.waitUntil(/chat local:\d+: online via r\d/);
		await runLoad({cluster, messages: 200, clients: 10, messageBytes: 40, nick: 'load', timeoutMs: 20_000});
		screen.write('/join ops\rin ops\r/part\r/msg alice to myself\r');
		await screen.waitUntil(/showing #main #ops[\s\S]*#\d+ #ops alice: in ops/);
		await screen.waitUntil(/showing #main$[\s\S]*#\d+ @alice alice: to myself/m);
		expect(screen.text).not.toContain('load:');
		const answers = {
			'/msg alice': /writing to alice, privately; showing #main$/m,
			'also to myself': /#\d+ @alice alice: also to myself/,
			'/part': /writing in #main; showing #main$/m,
			'/away lunch': /you are away until you write/,
			'/who': /1 person is here: alice \(away: lunch\)$/m,
			'/me is back': /#\d+ alice: \* alice is back/,
			'/WHO': /1 person is here: alice\n*$/,
			'/nick ann': /you are now ann/,
			'/topic lines': /#\d+ ann set the topic: lines/,
			'/list': /#main: ann - lines\n#load: nobody is there\n#ops: nobody is there$/m,
			'/topic -': /#\d+ ann removed the topic/,
			'/msg nobody hello': /^your message: nobody has this name$/m,
			'/help away': /^\/away \[reason\]: mark yourself as away/m,
			'/laeve': /unknown command \/laeve; /,
			'/kill r0': /\/kill is only available in the TUI/,
		};
		for (const [line, answer] of Object.entries(answers)) {
			screen.write(`${line}\r`);
			// Presence changes propagate with a short delay, so repeat /who and /list until they show up.
			await screen.waitUntil(text => {
				const isAnswered = answer.test(text);
				if (!isAnswered && /^\/(who|list)$/i.test(line)) screen.write(`${line}\r`);
				return isAnswered;
			});
		}

		screen.write('/quit\r');
		expect(await screen.waitForExit()).toBe(0);
		const output = withoutPasteMode(screen.rawOutput);
		expect(output).not.toContain(escapeByte);
		expect(output).toMatch(withoutControls);
		// A new session replays private messages, which may have arrived while the user was offline.
		const next = open(['--plain', '--nick', 'alice']);
		await next.waitUntil(/#\d+ @ann alice: also to myself\n[\s\S]*you are ann, in #main/);
		expect(next.text).not.toMatch(/in ops|load/);
	});

	test('shows --batch in the TUI, and prints the summary when it ends or is interrupted', async () => {
		const short = open(['--batch', '200', '--clients', '4']);
		expect(await short.waitForExit()).toBe(0);
		expect(short.text).toMatch(/200 of 200 messages acknowledged by 4 clients/);
		const long = open(['--batch', '1000000', '--clients', '4']);
		await long.waitUntil(/[1-9]\d* \/ 1000000[\s\S]*throughput now [1-9]/);
		expect(long.isAlternate).toBe(true);
		long.write('\u0003');
		expect(await long.waitForExit()).toBe(130);
		expect([long.isAlternate, long.isCursorShown]).toEqual([false, true]);
		expect(long.text).toMatch(/\d+ of 1000000 messages acknowledged by 4 clients/);
	});
});
