import {readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import {userDirectory} from '../../../source/common/files/user-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {Tmux, testInTmux} from '../../support/tmux.ts';
import {binCommand, TestDirectory, waitUntil} from '../test-process.ts';

testInTmux('two people talk in two rooms and privately, and one of them comes back later', async () => {
	const directory = await TestDirectory.create(1);
	const alice = new Tmux(directory.path, `${binCommand} --nick alice`, {columns: 80, rows: 24});
	// A separate data directory gives bob his own identity, not just a different nick.
	const openBob = async () => {
		const environment = {XDG_DATA_HOME: join(directory.path, 'bob')};
		const bob = new TestTerminal(['--nick', 'bob'], {cwd: directory.path, environment});
		await bob.waitUntil(/up 3\/3/);
		return bob;
	};
	await alice.waitUntil(/up 3\/3/);
	const first = await openBob();
	await first.type('/join ops\r');
	await first.waitUntil(/\[#ops\]/);
	await first.type('in ops\r');
	await first.waitUntil(/in ops +decided #1/);
	// Write Alt+Up in one piece; sent byte by byte, it could be read as Esc.
	first.write('\u001b[1;3A');
	await first.type('in main\r');
	await first.waitUntil(/in main +decided #2/);
	await alice.waitUntil(/bob {3}in main/);
	alice.sendKeys('/join #ops', 'Enter');
	await alice.waitUntil(/ 1:#main {2}\[#ops\] [\s\S]*bob {3}in ops/);
	alice.sendKeys('/topic release on Friday', 'Enter');
	await first.waitUntil(/\[#main\] {2}2:#ops /);
	alice.sendKeys('bob: look', 'Enter', 'a draft', 'M-Up');
	await first.waitUntil(/\[#main\] {2}2:#ops 1! /);
	await alice.waitUntil(/\[#main\] {2}2:#ops [\s\S]* alice> *│/);
	alice.sendKeys('M-Down');
	await alice.waitUntil(/#ops alice> a draft/);
	await first.type('/quit\r');
	expect(await first.waitForExit()).toBe(0);
	alice.sendKeys('C-u', '/msg bob are you there?', 'Enter');
	await alice.waitUntil(/\[@bob\] [\s\S]*are you there\? +decided #5/);
	alice.sendKeys('not sent yet');

	const second = await openBob();
	await second.waitUntil(/\[#main\] {2}2:#ops 1! {2}3:@alice 1! /);
	await second.type('\u000f');
	await second.waitUntil(/\[#ops\] {2}3:@alice 1! {2}topic: release on Friday[\s\S]*unread[\s\S]*bob: look/);
	await second.type('\u000f');
	await second.waitUntil(/unread[\s\S]*are you there\?/);
	await second.type('I am\r');
	await alice.waitUntil(/bob @? *I am/);
	// Drafts are saved periodically, so they survive an unclean exit.
	const saved = userDirectory('DATA');
	const hasDraft = (name: string) =>
		name.endsWith('.json') && readFileSync(join(saved, name), 'utf8').includes('not sent yet');
	await waitUntil(
		() => readdirSync(saved, {recursive: true, encoding: 'utf8'}).some(hasDraft),
		'the draft to be saved',
	);
});

testInTmux(
	'three people reply, edit, react and delete while the leader is killed, and a latecomer sees the same',
	async () => {
		const directory = await TestDirectory.create(1);
		const replicas = [0, 1, 2].map(id => directory.start(['replica', `${id}`]));
		await Promise.all(replicas.map(replica => replica.untilListening()));
		const open = async (nick: string) => {
			const program = `${binCommand} --nick ${nick}`;
			const command = `env XDG_DATA_HOME='${join(directory.path, nick)}' ${program}`;
			const screen = new Tmux(directory.path, command, {columns: 80, rows: 30});
			await screen.waitUntil(/online via/);
			return screen;
		};
		const [ann, bob, cyd] = await Promise.all([open('ann'), open('bob'), open('cyd')]);
		ann.sendKeys('lunch at nono?', 'Enter');
		await cyd.waitUntil(/lunch at nono/);
		cyd.sendKeys('hunter2', 'Enter');
		for (const screen of [ann, bob, cyd]) await screen.waitUntil(/cyd [^\n]*hunter2 *(?:│|decided|#2)/);

		await replicas[0]!.stop('SIGKILL');
		ann.sendKeys('S-Up', 'Up', 'C-e', 'C-w', 'noon?', 'Enter');
		bob.sendKeys('S-Up', 'Up', 'Right', '1', 'S-Up', 'Up', 'Enter', 'count me in', 'Enter');
		cyd.sendKeys('S-Up');
		await cyd.waitUntil(/Enter reply/);
		cyd.sendKeys('Escape');
		await cyd.waitUntil(/Enter send/);
		cyd.sendKeys('/delete 2!', 'Enter', '/join ops', 'Enter', '@dan welcome', 'Enter', 'M-1');

		const expected =
			/ann . lunch at noon\? +edited[^\n]*\n[^\n]*\[👍 bob\][\s\S]*cyd deleted a message[\s\S]*↱ ann: lunch at noon\?[^\n]*\n[^\n]*bob . count me in/;
		for (const screen of [ann, bob, cyd]) await screen.waitUntil(expected);
		const dan = await open('dan');
		await dan.waitUntil(expected);
		await dan.waitUntil(/#ops +1!/);
	},
);
