import {describe, expect, test} from '@jest/globals';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory} from '../test-process.ts';

const bytes = {Esc: '\u001b', '→': '\u001b[C', Enter: '\r', 'Shift+Tab': '\u001b[Z'} as const;

/** Plays a person giving a live demo: presses a key, then waits for the TUI to respond. */
class Presenter {
	readonly screen: TestTerminal;
	/** Number of keys pressed, not counting the text of chat messages. */
	keystrokes = 0;

	constructor(directory: TestDirectory) {
		this.screen = new TestTerminal(['--nick', 'ann'], {cwd: directory.path, columns: 80, rows: 24});
	}

	async press(key: string, expected: RegExp): Promise<string> {
		this.screen.write(key in bytes ? bytes[key as keyof typeof bytes] : key);
		this.keystrokes++;
		return this.screen.waitUntil(expected);
	}

	async say(text: string, expected: RegExp): Promise<void> {
		await this.screen.type(text);
		await this.press('Enter', expected);
	}

	/** Selects and presses the dialog's confirm button. */
	async confirm(done: RegExp): Promise<string> {
		await this.press('→', /\[ Cancel \] +▸\[/);
		return this.press('Enter', done);
	}
}

describe('the cases of the assignment, driven by keyboard at 80x24', () => {
	const open = async (f: number) => {
		const presenter = new Presenter(await TestDirectory.create(f));
		await presenter.screen.waitUntil(new RegExp(`leader r0 +up ${2 * f + 1}/`));
		// Wait until the command menu no longer marks fault commands as unavailable.
		presenter.screen.write('\u0007kill');
		await presenter.screen.waitUntil(/\/kill \[replicas\] +kill replicas/);
		presenter.screen.write('\u001b');
		await presenter.screen.waitUntil(/ann>/);
		return presenter;
	};

	test('1: many clients, and identical logs', async () => {
		const ann = await open(1);
		await ann.press('/', /▸ \/kill/);
		await ann.press('b', /▸ \/batch/);
		await ann.press('Enter', /2000 messages, 8 at a time/);
		await ann.screen.waitUntil(/2000 \/ 2000/, 60_000);
		await ann.press('Esc', /(r\d +● up .*\n.*){3}[\s\S]*identical up to .* on r0 r1 r2[\s\S]*ann>/);
		expect(ann.keystrokes).toBeLessThanOrEqual(5);
	}, 90_000);

	test('2: the leader crashes', async () => {
		const ann = await open(1);
		await ann.press('Shift+Tab', /▸ r0 +● up .* leader /);
		await ann.press('K', /Kill replica r0\?/);
		await ann.confirm(/view 1 +leader r1 +up 2\/3/);
		expect(ann.keystrokes).toBeLessThanOrEqual(5);
	}, 60_000);

	test('3: the next leader crashes too', async () => {
		const ann = await open(2);
		await ann.press('Shift+Tab', /▸ r0 +● up .* leader /);
		for (const leader of [0, 1]) {
			await ann.screen.waitUntil(new RegExp(`▸ r${leader} .* leader `));
			await ann.press('K', new RegExp(`Kill replica r${leader}\\?`));
			await ann.confirm(new RegExp(`leader r${leader + 1} +up ${4 - leader}/5`));
		}

		expect(ann.keystrokes).toBeLessThanOrEqual(8);
	}, 90_000);

	test('4: the leader skips a slot and crashes, and the next one fills the hole', async () => {
		const ann = await open(1);
		await ann.press('Shift+Tab', /▸ r0 +● up .* leader /);
		await ann.press('S', /its next free slot/);
		const skipped = await ann.confirm(/skips slot \d+:/);
		const slot = Number(/skips slot (\d+):/.exec(skipped)![1]);
		await ann.press('Esc', /ann>/);
		await ann.say('one', new RegExp(`slot ${slot} is a hole \\(skipped, \\d+s left\\)`));
		await ann.say('two', /ann \S two /);
		await ann.press('Shift+Tab', /▸ r0 +● up .* leader /);
		await ann.press('K', /Kill replica r0\?/);
		await ann.confirm(/leader r1/);
		// The two messages occupy the slots directly after the no-op.
		await ann.press('Shift+Tab', new RegExp(` r1 .*∅ +■ +■[\\s\\S]*no-ops slot ${slot}`));
		expect(ann.keystrokes).toBeLessThanOrEqual(15);
	}, 60_000);

	test('bonus: all replicas crash at once, and recover', async () => {
		const ann = await open(1);
		await ann.say('before the crash', /before the crash +(decided )?#1/);
		ann.keystrokes = 0;
		await ann.press('Shift+Tab', /▸ r0 +● up .* leader /);
		await ann.press('K', /Kill replica r0\?/);
		await ann.press('a', /Kill replicas r0 r1 r2\?/);
		await ann.confirm(/up 0\/3 +NO QUORUM/);
		await ann.press('R', /Restart replicas r0 r1 r2\?/);
		await ann.confirm(/up 3\/3/);
		await ann.screen.waitUntil(/hashes identical up to slot \d+ on r0 r1 r2/);
		expect(ann.keystrokes).toBeLessThanOrEqual(10);
	}, 60_000);
});
