import {mkdtemp, rm, writeFile} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {Client} from '../../source/chat/client/client.ts';
import type {Session} from '../../source/chat/client/session/session.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {newCredentials} from '../../source/chat/model/people/credentials.ts';
import {found} from '../../source/chat/storage/directory/founding.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {TestTerminal} from '../../test/support/terminal.ts';
import {SvgAnimation} from './svg-animation.ts';

/** Records docs/pictures/leader-failure.svg, the animation at the top of the README, from a real cluster. */
const [columns, rows] = [110, 28] as const;
const home = await mkdtemp(join(tmpdir(), 'paxos-chat-animation-'));
const ports = await freePorts(3);
const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', port}));
await writeFile(join(home, 'cluster.json'), JSON.stringify({f: 1, replicas}));
// The TUI would show the temporary path of a chat that it has created itself.
await found(join(home, 'data'), [...ports.keys()]);
const environment = {COLORTERM: 'truecolor'};
const screen = new TestTerminal(['--nick', 'alice'], {cwd: home, columns, rows, environment});
const animation = new SvgAnimation();

try {
	await screen.waitUntil(/up 3\/3[\s\S]*identical up to/);
	const client = new Client({cluster: readConfig(join(home, 'cluster.json')), via: 2});
	const [bob, carol] = [client.session('bob'), client.session('carol', {credentials: newCredentials()})];
	await say(bob, 'the release is tagged, shall we deploy?', 0);
	await say(carol, 'one moment, the tests are still running', 0);
	await say(carol, 'all green', 1);
	await type('before we do: what if the leader dies?');
	await screen.waitUntil(/✓ before we do/);
	await say(bob, "try it, we'll keep talking", 1.5);
	await type('/kill r0');
	await show(/Kill replica r0\?/, 2);
	await screen.confirm();
	await show(/r0 .*down/, 1);
	await say(carol, 'still here', 0.7);
	await say(bob, '@alice r1 leads now, and nothing was lost', 1);
	await type('then ship it');
	await show(/identical up to .* on r1 r2[\s\S]*✓ then ship it.*#8/, 5);
	await writeFile('docs/pictures/leader-failure.svg', animation.toSvg(columns, rows));
} finally {
	screen.kill('SIGTERM');
	await screen.exited;
	await rm(home, {recursive: true, force: true});
}

process.exit(0);

async function type(text: string): Promise<void> {
	for (let length = 1; length <= text.length; length++) {
		screen.write(text.charAt(length - 1));
		await screen.waitUntil(shown => shown.includes(`alice> ${text.slice(0, length).trimEnd()}`));
		animation.addFrame(screen, 0.05);
	}

	screen.write('\r');
}

async function say(session: Session, text: string, seconds: number): Promise<void> {
	await session.submit(text);
	await screen.waitUntil(shown => shown.includes(text.slice(0, 25)));
	if (seconds > 0) animation.addFrame(screen, seconds);
}

async function show(condition: RegExp, seconds: number): Promise<void> {
	await screen.waitUntil(condition);
	animation.addFrame(screen, seconds);
}
