import {writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {beforeAll, expect, test} from '@jest/globals';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

let directory: TestDirectory;
beforeAll(async () => {
	directory = await TestDirectory.create(1);
	writeFileSync(join(directory.path, 'trap.mjs'), trap);
});

/**
 * A script preloaded into the program. As soon as a file named `EXIT_KIND` exists, it ends the process in
 * that way: an exception in one of several places, `process.exit`, or a signal.
 */
const trap = `
	import {existsSync} from 'node:fs';
	const {EXIT_KIND} = process.env;
	let isArmed = false;
	const boom = () => {
		// React retries, so a render error has to persist.
		isArmed = EXIT_KIND === 'render';
		throw new Error('boom');
	};
	const armed = work => (...given) => isArmed ? boom() : work(...given);
	if (EXIT_KIND === 'render') {
		// React is bundled, so only its calls to the language can be trapped.
		const {map} = Array.prototype;
		Array.prototype.map = function (...given) {
			const isInOurComponent = isArmed && /main[.]js.*renderWithHooks/s.test(new Error().stack);
			return isInOurComponent ? boom() : map.apply(this, given);
		};
	}
	if (EXIT_KIND === 'draw') Date.now = armed(Date.now);
	const timer = setInterval(() => {
		if (!existsSync(EXIT_KIND)) return;
		clearInterval(timer);
		isArmed = true;
		if (EXIT_KIND === 'render' || EXIT_KIND === 'draw') process.stdout.columns--, process.stdout.emit('resize');
		else if (EXIT_KIND === 'handler') process.stdin.prependListener('readable', boom).emit('readable');
		else if (EXIT_KIND === 'timer') setTimeout(boom);
		else if (EXIT_KIND === 'promise') Promise.reject(new Error('boom'));
		else if (EXIT_KIND === 'exit') process.exit(7);
		else if (EXIT_KIND === 'EPIPE') process.stdout.emit('error', Object.assign(new Error('write EPIPE'), {code: 'EPIPE'}));
		else process.kill(process.pid, EXIT_KIND);
	}, 20);
	timer.unref();`;

/**
 * Prints the exit code, and the terminal settings before and after the program. The shell then stays, because
 * node-pty discards any output that it has not read within 200 ms of the exit.
 */
const shell = 'stty -g; "$@"; echo "code $?"; stty -g; echo finished; exec sleep 3600';
const boom = 'paxos-chat: internal error: boom';

const exits: ReadonlyArray<readonly [kind: string, code: number, message: string]> = [
	['render', 1, boom],
	['draw', 1, boom],
	['handler', 1, boom],
	['timer', 1, boom],
	['promise', 1, boom],
	['exit', 7, ''],
	['SIGTERM', 143, ''],
	['SIGINT', 130, ''],
	['SIGHUP', 129, ''],
	['SIGQUIT', 131, ''],
	['EPIPE', 0, ''],
];

test('restores the terminal after each of eleven kinds of exit', async () => {
	const program = ['/bin/sh', '-c', shell, 'sh', process.execPath, resolve('cli/bin.js')] as const;
	await Promise.all(
		exits.map(async ([kind, code, message]) => {
			const screen = new TestTerminal(['monitor'], {
				cwd: directory.path,
				program,
				environment: {
					EXIT_KIND: kind,
					// The mouse setting is saved, and must not reach the other windows.
					XDG_STATE_HOME: join(directory.path, `state-${kind}`),
					NODE_OPTIONS: `--import ${join(directory.path, 'trap.mjs')}`,
				},
			});
			const before = screen.modes;
			await screen.waitUntil(/NO QUORUM/);
			screen.write('/set mouse on\r');
			await screen.waitUntil(() => screen.isMouseTracked);
			expect({kind, modes: screen.modes}).not.toEqual({kind, modes: before});
			writeFileSync(join(directory.path, kind), '');
			await screen.waitUntil(/finished/);
			const [set, ...after] = screen.text.trim().split('\n').slice(0, -1);
			const settled = after.pop();
			expect({kind, modes: screen.modes, after, settled}).toEqual({
				kind,
				modes: before,
				after: [...(message === '' ? [] : [message]), `code ${code}`],
				settled: set,
			});
			expect(screen.rawOutput.lastIndexOf('\u001b[?1007r')).toBeGreaterThan(
				screen.rawOutput.lastIndexOf('\u001b[?1007l'),
			);
			// A terminal that ignores the request to restore is left with the last value that was set.
			expect(screen.rawOutput.match(/(?<=\[\?1007)[hl]/g)!.at(-1)).toBe('h');
		}),
	);
});

test('a new window tracks the mouse if that setting was saved', async () => {
	const options = {cwd: directory.path, environment: {XDG_STATE_HOME: join(directory.path, 'state-mouse')}};
	const first = new TestTerminal(['monitor'], options);
	await first.waitUntil(/NO QUORUM/);
	first.write('/set mouse on\r');
	await first.waitUntil(/the wheel scrolls;/);
	const second = new TestTerminal(['monitor'], options);
	await second.waitUntil(/NO QUORUM/);
	expect(second.isMouseTracked).toBe(true);
});

test('exits when the window is closed', async () => {
	const screen = new TestTerminal(['--read-only'], {cwd: directory.path});
	await screen.waitUntil(/✗ offline/);
	const {pid} = screen;
	screen.hangUp();
	await waitUntil(() => !isAlive(pid), `the end of process ${pid}`);
});

function isAlive(pid: number): boolean {
	try {
		process.kill(pid, 0);
		return true;
	} catch {
		return false;
	}
}
