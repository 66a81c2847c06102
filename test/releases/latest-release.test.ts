import {execFileSync} from 'node:child_process';
import {cpSync, globSync, readFileSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import {expect, jest} from '@jest/globals';
import {checkHistories} from '../../source/load/history-checker.ts';
import {readOperations} from '../../source/load/operation-log.ts';
import {Member} from '../cli/member.ts';
import {TestDirectory, waitUntil} from '../cli/test-process.ts';
import {TestIrcClient} from '../irc/irc-client.ts';
import {root} from '../source-files.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {TestTerminal} from '../support/terminal.ts';
import {testWithTools} from '../support/tools.ts';
import {buildRelease, obstacleTo} from './previous-release.ts';

jest.setTimeout(600_000);

const commit = 'fa553be6';
const ids = [0, 1, 2];

/** Replaces an installed program with the files of this checkout's package, as npm does. */
function installOver(installed: string): void {
	const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', installed];
	const archive = execFileSync('npm', pack, {cwd: root, encoding: 'utf8'}).trim();
	for (const folder of ['cli', 'dist', 'source']) rmSync(join(installed, folder), {recursive: true});
	execFileSync('tar', ['--strip-components=1', '-xf', archive], {cwd: installed});
}

testWithTools(['git', 'tar', 'npm'], obstacleTo(commit))(
	`\`roll\` upgrades a chat from ${commit} under load, with open windows and a gateway`,
	async () => {
		const release = buildRelease(commit, 'cli/build/package.ts');
		const oldProgram = join(release, 'cli/bin.js');
		const installed = temporaryDirectory();
		cpSync(release, installed, {recursive: true});
		const directory = await TestDirectory.create(1, {open: false, checkpointBytes: 65_536});
		const start = (...args: string[]) => directory.start(args, join(installed, 'cli/bin.js'));
		await start('cluster').waitForLog(/Ctrl\+C stops them$/m);

		const admit = async (nick: string, program?: string) =>
			new Member(program).join(await start('invite', nick).exited);
		const [ann, bob, carl] = [
			await admit('ann', oldProgram),
			await admit('bob', oldProgram),
			await admit('carl'),
		];
		const screens = [
			new TestTerminal([], {...ann, program: [process.execPath, oldProgram]}),
			new TestTerminal([], carl),
		];
		const gateway = bob.start(['irc', '--listen', '127.0.0.1:0']);
		await gateway.waitForLog(/port \d+/);
		const irc = await new TestIrcClient(Number(/port (\d+)/.exec(gateway.stderr)![1])).join('bob');
		const history = join(directory.path, 'history.jsonl');
		const load = directory.start(['--batch', '1000000', '--clients', '4', '--history', history], oldProgram);
		await load.waitForLog(/acknowledged/);

		const texts: string[] = [];
		/** Has each program send a message, and waits until all of them show all three. */
		async function chat(): Promise<void> {
			const round = ['old window', 'new window', 'irc'].map(source => `${source} at ${texts.length}.`);
			texts.push(...round);
			for (const [index, screen] of screens.entries()) await screen.type(`${round[index]}\r`);
			irc.send(`PRIVMSG #main :${round[2]}`);
			for (const screen of screens)
				await screen.waitUntil(shown => round.every(text => shown.includes(text)));
			for (const text of round.slice(0, 2)) await irc.waitFor(new RegExp(text));
		}

		for (const screen of screens) await screen.waitUntil(/online/);
		await chat();
		installOver(installed);
		const roll = start('roll');
		while (roll.process.exitCode === null) await chat();
		expect(await roll.exited).toMatchObject({
			code: 0,
			stdout: expect.stringMatching(/^all replicas .* are voting\n/),
		});
		await chat();
		expect(await load.stop('SIGINT')).toMatchObject({
			code: 130,
			stdout: expect.stringContaining(' 0 failed'),
		});

		const logOf = (id: number) => readFileSync(join(directory.path, `data/replica-${id}/chat.jsonl`));
		await waitUntil(() => ids.every(id => logOf(id).equals(logOf(0))), 'equal logs');
		const logs = ids.map(replica => ({replica, bytes: logOf(replica)}));
		// The checker knows only the load, so it reports the people's messages as not invoked.
		const {violations} = checkHistories([[...readOperations(history)]], logs);
		expect(violations.filter(({rule}) => rule !== 'invoked')).toEqual([]);
		expect(`${logOf(0)}`.match(/(?<="text":")[\w ]+ at \d+\./g)!.sort()).toEqual(texts.sort());
		for (const text of texts.filter(each => !each.startsWith('irc')))
			expect([text, irc.text.split(text).length - 1]).toEqual([text, 1]);
	},
);

testWithTools(['git', 'tar'], obstacleTo(commit))(
	`windows of ${commit} and of this build keep each other's drafts for groups`,
	async () => {
		const oldProgram = [process.execPath, join(buildRelease(commit, 'cli/build/package.ts'), 'cli/bin.js')];
		const directory = await TestDirectory.create(0);
		await directory.start(['replica', '0']).untilListening();
		for (const nick of ['bob', 'cyd', 'dee']) await directory.run(['send', '--nick', nick, 'main', 'hello']);
		const environment = {XDG_DATA_HOME: temporaryDirectory()};
		async function open(program?: readonly string[]): Promise<TestTerminal> {
			const options = {cwd: directory.path, environment, ...(program && {program})};
			const terminal = new TestTerminal(['--nick', 'ann'], options);
			await terminal.waitUntil(/online/);
			return terminal;
		}

		async function draft(terminal: TestTerminal, names: string, text: string): Promise<void> {
			await terminal.type(`/msg ${names}\r`);
			await terminal.waitUntil(new RegExp(`@${names.replace(',', ', ')} ann>`));
			await terminal.type(text);
			const files = () => globSync(join(environment.XDG_DATA_HOME, '**/{state,groups}.json'));
			await waitUntil(() => files().some(path => readFileSync(path).includes(text)), 'the saved draft');
		}

		const old = await open(oldProgram);
		await draft(old, 'bob,cyd', 'from the old window');
		const current = await open();
		await draft(current, 'bob,dee', 'from the new window');
		for (const terminal of [current, old]) {
			terminal.kill('SIGHUP');
			await terminal.waitForExit();
		}

		const next = await open();
		await next.type('/msg bob,cyd\r');
		await next.waitUntil(/ann> from the old window/);
		await next.type('\u0015/msg bob,dee\r');
		await next.waitUntil(/ann> from the new window/);
	},
);
