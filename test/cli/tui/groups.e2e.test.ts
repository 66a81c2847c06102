import {expect, test} from '@jest/globals';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory} from '../test-process.ts';

test('three people talk in a group that a fourth cannot find, and a draft outlasts its window', async () => {
	const directory = await TestDirectory.create(0);
	await directory.start(['replica', '0']).untilListening();
	async function open(nick: string, columns: number, ...flags: readonly string[]) {
		const terminal = new TestTerminal(['--nick', nick, ...flags], {cwd: directory.path, columns});
		await terminal.waitUntil(new RegExp(`${nick}>|you are ${nick}`));
		terminal.write(`${nick} is ready\r`);
		await terminal.waitUntil(new RegExp(`${nick}\\W+${nick} is ready`));
		return terminal;
	}

	const [ann, bob, carl, eve] = await Promise.all([
		open('ann', 40),
		open('bob', 80, '--plain'),
		open('carl_long', 80),
		open('eve', 80),
	]);
	// The TUI shows a message before it is decided, but line mode numbers it only afterwards.
	await bob.waitUntil(/#4 /);
	ann.write('/msg carl_long,bob\r');
	await ann.waitUntil(/to bob, carl_long .*\n.* 3 people ann>/);
	ann.write('the secret\r');
	await bob.waitUntil(/#5 @ann,carl_long ann: the secret/);
	bob.write('/reply 5 the answer\r');
	await carl.waitUntil(/@ann, bob 2!/);
	carl.write('/msg bob,ann\r');
	await carl.waitUntil(/the secret[\s\S]*the answer/);
	await ann.waitUntil(/the answer/);

	eve.write('/search the\r');
	await eve.waitUntil(/no (?:messages? )?match/i);
	expect(eve.text).not.toMatch(/secret|answer/);

	// Only a screen that has the list of guests can tell.
	for (const terminal of [bob, carl]) {
		terminal.write('/invite zed\r');
		await terminal.waitUntil(/nobody named zed/);
	}

	ann.write('unfinished');
	await ann.waitUntil(/unfinished/);
	ann.kill('SIGHUP');
	await ann.waitForExit();
	const again = new TestTerminal(['--nick', 'ann'], {cwd: directory.path});
	await again.waitUntil(/@bob, carl_long/);
	again.write('/msg bob,carl_long\r');
	await again.waitUntil(/@bob, carl_long ann> unfinished/);
});
