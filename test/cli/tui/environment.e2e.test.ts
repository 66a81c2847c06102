import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join, relative} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {filesWith} from '../../support/files-with.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

/**
 * The variables that Node, React, Ink, chalk, ws and socket.io read, with values that shells export for other
 * programs.
 */
const environments: readonly Record<string, string>[] = [
	{},
	{NODE_ENV: 'development'},
	{NODE_ENV: '', DEBUG: ''},
	{DEV: 'true'},
	{DEBUG: '*'},
	{CI: 'true', CONTINUOUS_INTEGRATION: 'true', TF_BUILD: 'True', AGENT_NAME: 'agent'},
	{FORCE_COLOR: '0', INK_SCREEN_READER: 'false', COLUMNS: '20', LINES: '5'},
	{NODE_OPTIONS: '--conditions=development', WS_NO_BUFFER_UTIL: '1', WS_NO_UTF_8_VALIDATE: '1'},
];

/** A notifier or an editor that stores its environment beside itself. */
const recorder = '#!/bin/sh\nenv > "$0.new" && mv "$0.new" "$0.env"\n';
/**
 * The variables that `TestTerminal` and the shell set, and those that name this program and a notifier's
 * call.
 */
const unrelated =
	/^(?:PATH|HOME|USER|TERM|LANG|TZ|XDG_STATE_HOME|PAXOS_CHAT_(?:TEST_SETTINGS|COMMAND|CALL)|PWD|SHLVL|_|EDITOR)=/;

describe('the TUI', () => {
	test.each(environments)('opens, logs no text, and passes on the environment %j', async environment => {
		const directory = await TestDirectory.create(0);
		const {path} = directory;
		for (const name of ['editor', 'notifier']) writeFileSync(join(path, name), recorder, {mode: 0o700});
		const screen = new TestTerminal(['--nick', 'ann'], {
			cwd: path,
			environment: {...environment, EDITOR: './editor'},
		});
		await screen.waitUntil(/● online/);
		await screen.type('/set notifier ./notifier\r');
		await screen.waitUntil(/notifier: \.\/notifier/);
		await screen.type('hunter2\r');
		await screen.waitUntil(/✓ hunter2/);
		expect(screen.text).toMatch(/^╰─{20,}╯/m);
		// Before the TUI opens, the terminal gets only the program's own log.
		const [before] = screen.rawOutput.split('\u001b[?1049h');
		expect(before).not.toMatch(/Error|Warning|\.io/);

		// The terminal reports that the window has lost the focus, so that a mention rings.
		screen.write('\u001b[O');
		await directory.run(['send', 'main', '--nick', 'bob', '@ann look']);
		await waitUntil(() => existsSync(join(path, 'notifier.env')), 'the notifier');
		screen.write('\u0018');
		await screen.waitUntil(/the draft is unchanged/);
		for (const name of ['editor.env', 'notifier.env']) {
			const lines = readFileSync(join(path, name), 'utf8').trimEnd().split('\n');
			expect(lines.filter(line => !unrelated.test(line)).sort()).toEqual(
				Object.entries(environment)
					.map(entry => entry.join('='))
					.sort(),
			);
		}

		const files = filesWith(join(path, 'data'), 'hunter2').map(file => relative(path, file));
		expect(files).toContain('data/replica-0/chat.jsonl');
		expect(files.filter(file => file.endsWith('.log'))).toEqual([]);
	});
});
