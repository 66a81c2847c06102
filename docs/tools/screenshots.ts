import {mkdir, mkdtemp, rm, writeFile} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {found} from '../../source/chat/storage/directory/founding.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {runCommand} from '../../test/cli/test-process.ts';
import {TestTerminal} from '../../test/support/terminal.ts';
import {SvgAnimation} from './svg-animation.ts';

/** Generates docs/screens.md and its pictures by driving the TUI against a real cluster of five replicas. */
const escapeByte = '\u001b';
const home = await mkdtemp(join(tmpdir(), 'paxos-chat-screens-'));
const ports = await freePorts(5);
const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', port}));
await writeFile(join(home, 'cluster.json'), JSON.stringify({f: 2, replicas}));
// The TUI would show the temporary path of a chat that it has created itself.
await found(join(home, 'data'), [...ports.keys()]);
const screenshots: string[] = [];
const environment = {COLORTERM: 'truecolor'};
const alice = new TestTerminal(['--nick', 'alice'], {cwd: home, environment});
await alice.waitUntil(/up 5\/5/);
const bob = new TestTerminal(['--nick', 'bob'], {cwd: home, columns: 80, rows: 24, environment});
await bob.waitUntil(/● online/);

try {
	await submit(bob, 'hey, is everyone here?');
	await submit(alice, "yes, all five. let's skip a slot");
	await runAndConfirm('/skip', /its next free slot/);
	await alice.waitUntil(/will skip slot \d+/);
	await submit(bob, 'what happens now?', false);
	await submit(alice, 'we wait for the hole', false);
	await alice.waitUntil(text => /waiting: slot \d+ is a hole/.test(text) && /○ +▓ +▓/.test(text));
	await capture('The split view, with messages waiting for a skipped slot', 'split', alice);
	await alice.type('/kill r0\r');
	await alice.waitUntil(/After: 4 of 5/);
	await capture('Confirming a fault', 'confirm', alice);
	await alice.confirm();
	await alice.waitUntil(/we wait for the hole +(decided )?#\d+/);
	await submit(bob, '@alice the new leader filled it with a no-op');
	await alice.type('/log\r');
	await alice.waitUntil(/no-ops slot/);
	const hole = Number(/no-ops slot (\d+)/.exec(alice.text)![1]);
	await alice.type(`/log ${hole}\r`);
	await alice.waitUntil(/a no-op, which carries no message/);
	await capture('The log view, after a no-op has filled the hole', 'log', alice);
	alice.write(escapeByte);
	await alice.waitUntil(/alice>/);
	await bob.type('/join #ops\r');
	await bob.waitUntil(/\[#ops\]/);
	await submit(bob, 'the load test starts at noon');
	await captureMember();
} finally {
	await bob.dispose();
	alice.kill('SIGTERM');
	await alice.exited;
	await rm(home, {recursive: true, force: true});
}

const heading = `# Screenshots

\`npm run screenshots\` captures these from a running cluster. The split view needs a window of at least 110×28.
`;
await writeFile('docs/screens.md', heading + screenshots.join(''));
process.exit(0);

/** Captures the TUI of an invited member, who has a separate home directory and no cluster secret. */
async function captureMember(): Promise<void> {
	const cwd = join(home, 'carol');
	await mkdir(cwd);
	const own = {...environment, XDG_CONFIG_HOME: cwd, XDG_DATA_HOME: cwd};
	const {stdout: invitation} = await runCommand(['invite', 'carol'], {cwd: home});
	await runCommand(['join'], {cwd, input: invitation, environment: own});
	const carol = new TestTerminal([], {
		cwd,
		columns: 100,
		rows: 24,
		environment: own,
		background: 'rgb:ff/ff/ff',
	});
	await carol.waitUntil(/● online[\s\S]*hey, is everyone/);
	for (const room of ['#ops', '#main']) {
		await carol.type(`/join ${room}\r`);
		await carol.waitUntil(new RegExp(`╮╭─ ${room} `));
	}

	// A replica that has just started does not know yet who is online.
	await carol.waitUntil(text => !text.includes('not known'));
	await submit(carol, 'hello! what did I miss?');
	await submit(alice, 'only a dead leader');
	await carol.waitUntil(/only a dead leader[\s\S]*Enter send/);
	await capture('An invited member, in a terminal with a light background', 'member', carol, 'light');
	await carol.dispose();
}

async function capture(
	title: string,
	name: string,
	screen: TestTerminal,
	theme: 'dark' | 'light' = 'dark',
): Promise<void> {
	const picture = new SvgAnimation();
	picture.addFrame(screen, 1);
	const columns = Math.max(...screen.rows.map(({length}) => length));
	await writeFile(`docs/pictures/screen-${name}.svg`, picture.toSvg(columns, screen.rows.length, theme));
	screenshots.push(`\n## ${title}\n\n![${title}](pictures/screen-${name}.svg)\n`);
}

async function submit(screen: TestTerminal, text: string, isDecided = true): Promise<void> {
	await screen.type(`${text}\r`);
	const shown = text.replace(/[.*+?]/g, '\\$&');
	await screen.waitUntil(new RegExp(isDecided ? `✓ ${shown}` : shown));
}

async function runAndConfirm(text: string, question: RegExp): Promise<void> {
	await alice.type(`${text}\r`);
	await alice.waitUntil(question);
	await alice.confirm();
}
