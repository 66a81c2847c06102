import {expect, test} from '@jest/globals';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {startChat} from '../line-mode/person.ts';

const hasRung = ({rawOutput}: TestTerminal) => rawOutput.includes('\u0007');

test('/ignore reaches the open windows of a device and outlasts them, while @all gets through', async () => {
	const {ann, eve, directory, open} = await startChat();
	const openTui = async () => {
		const tui = new TestTerminal(['--nick', 'bob'], {cwd: directory.path});
		await tui.waitUntil(/eve +hello/);
		return tui;
	};
	await eve.submit('hello');
	const plain = await open();
	const first = await openTui();
	await first.type('/join ops\r');
	await first.waitUntil(/\[#ops\]/);
	await first.type('/join main\r');
	await eve.submit('first', targetOf('@bob'));
	await first.waitUntil(/@eve 1!/);
	await plain.ask('/ignore bob', /you cannot ignore yourself/);
	await plain.ask('/ignore eve', /ignoring eve on this device/);
	await first.waitUntil(screen => !screen.includes('@eve'));
	await first.type('/quit\r');
	await first.waitForExit();
	plain.enter('/quit');
	await plain.untilEnd();

	await eve.rename('mallory');
	await eve.submit('second', targetOf('@bob'));
	await eve.submit('@all @bob third', targetOf('#ops'));
	await ann.submit('@all lunch', targetOf('#ops'));
	await ann.submit('@all elsewhere', targetOf('#dev'));
	const second = await openTui();
	expect(await second.waitUntil(/#ops 1! /)).not.toMatch(/@mallory|#dev/);

	const again = await open();
	await eve.submit('fourth', targetOf('@bob'));
	await eve.submit('@bob fifth');
	await again.waitUntil(/mallory: @bob fifth/);
	await again.ask('/ignore', /ignored on this device: mallory/);
	expect(again.rawOutput).not.toMatch(/second|third|fourth/);
	expect(hasRung(again)).toBe(false);
	await again.ask('/history 5', /second.*fourth/s);
	await ann.submit('@all dinner');
	await again.waitUntil(() => hasRung(again));
});
