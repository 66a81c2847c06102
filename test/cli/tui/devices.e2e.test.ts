import {mkdirSync, renameSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import type {MonitorReport} from '../../../source/chat/admin/monitor/monitor-report.ts';
import {Tmux, testInTmux} from '../../support/tmux.ts';
import {failure} from '../results.ts';
import {binCommand, runCommand, TestDirectory, waitUntil} from '../test-process.ts';

/** Types lines one by one, because the TUI asks before it acts on several that arrive at once. */
async function enter(screen: Tmux, ...lines: readonly string[]): Promise<void> {
	for (const line of lines) {
		screen.sendKeys('-l', line);
		await screen.waitUntil(text => text.includes(`> ${line}`));
		screen.sendKeys('Enter');
		await screen.waitUntil(text => !text.includes(`> ${line}`));
	}
}

testInTmux(
	'two devices stay one person through a rename, a killed leader, a removal, a restart, a restore and a recovery',
	async () => {
		const directory = await TestDirectory.create(1, {open: false});
		await directory.run(['secret']);
		const startReplicas = () =>
			Promise.all([0, 1, 2].map(id => directory.start(['replica', `${id}`]).untilListening()));
		let replicas = await startReplicas();
		const killLeader = async () => {
			let leaderId: number | undefined;
			await waitUntil(async () => {
				const report: MonitorReport = JSON.parse(
					(await directory.run(['monitor', '--once', '--json'])).stdout,
				);
				leaderId = report.replicas.find(({id, state, leader}) => state === 'up' && leader === id)?.id;
				return leaderId !== undefined;
			}, 'a leader');
			await replicas[leaderId!]!.stop('SIGKILL');
		};
		const killAll = () => Promise.all(replicas.map(replica => replica.stop('SIGKILL')));
		const homeOf = (device: string) => {
			const cwd = join(directory.path, device);
			mkdirSync(cwd, {recursive: true});
			return {cwd, environment: {XDG_CONFIG_HOME: cwd, XDG_DATA_HOME: cwd, XDG_STATE_HOME: cwd}};
		};
		const run = (device: string, args: readonly string[], input = '') =>
			runCommand(args, {...homeOf(device), input});
		const invite = async (...args: readonly string[]) => (await directory.run(['invite', ...args])).stdout;
		const open = async (device: string) => {
			const {cwd} = homeOf(device);
			const command = `env XDG_CONFIG_HOME='${cwd}' XDG_DATA_HOME='${cwd}' ${binCommand}`;
			const screen = new Tmux(cwd, command, {columns: 120, rows: 30});
			await screen.waitUntil(/online/);
			return screen;
		};

		const invitation = await invite('bob');
		await run('laptop', ['join'], invitation);
		await run('desk', ['join'], await invite('ann'));
		const [laptop, ann] = await Promise.all([open('laptop'), open('desk')]);
		await enter(laptop, '/join ops', '/msg ann from the laptop');
		await ann.waitUntil(/@bob +1!/);
		expect(await run('phone', ['join'], invitation)).toEqual(
			failure(1, /already been used, .*paxos-chat link/),
		);

		const {stdout: link} = await run('laptop', ['link']);
		expect((await run('phone', ['join'], link)).stdout).toMatch(/^this is now a device of bob;/);
		expect(await run('thief', ['join'], link)).toEqual(failure(1, /already been used/));
		await laptop.waitUntil(/you have a new device/);
		const phone = await open('phone');
		await phone.waitUntil(text => /#ops/.test(text) && /@ann/.test(text) && / bob> /.test(text));

		await enter(ann, '/msg bob for bob');
		await ann.waitUntil(/from the laptop[\s\S]*for bob/);
		await killLeader();
		await enter(phone, '/nick robert');
		await Promise.all([laptop, phone].map(screen => screen.waitUntil(/ robert> /)));
		await enter(phone, '/msg ann from the phone');
		const conversation = /from the laptop[\s\S]*for bob[\s\S]*from the phone/;
		await Promise.all([ann, laptop, phone].map(screen => screen.waitUntil(conversation)));
		expect(await ann.waitUntil(/@robert ann> /)).not.toContain('@bob');

		const {stdout: devices} = await run('phone', ['devices']);
		const [, first = ''] = /^(\w{8}) .*first device$/m.exec(devices) ?? [];
		expect(await run('phone', ['unlink', first])).toMatchObject({code: 0});
		await phone.waitUntil(/\(first device\) was removed/);
		await laptop.waitUntil(/this device was removed/);
		await enter(ann, 'after the removal');
		await phone.waitUntil(/after the removal/);
		expect(await laptop.waitUntil(conversation)).not.toContain('after the removal');

		for (const screen of [ann, laptop, phone]) screen.close();
		await killAll();
		replicas = await startReplicas();
		const [annAgain, phoneAgain] = await Promise.all([open('desk'), open('phone')]);
		await enter(annAgain, '/join dev', '@bob still you?', '/msg bob');
		await annAgain.waitUntil(text => conversation.test(text) && /@robert ann> /.test(text));
		await phoneAgain.waitUntil(text => / robert> /.test(text) && /#dev +1!/.test(text) && /#ops/.test(text));
		expect(await run('laptop', [], 'me again\n')).toEqual(failure(1, /this device was removed/));
		expect(await run('laptop', ['link'])).toEqual(failure(1, /this device was removed/));

		for (const screen of [annAgain, phoneAgain]) screen.close();
		expect(await directory.run(['backup', 'saved'])).toMatchObject({code: 0});
		await killAll();
		renameSync(join(directory.path, 'data'), join(directory.path, 'data.old'));
		expect((await directory.run(['restore', 'saved'])).stdout).toContain('members: ann, robert\n');
		replicas = await startReplicas();
		expect(await run('laptop', [], 'me again\n')).toEqual(failure(1, /this device was removed/));
		expect(await run('tablet', ['join'], (await run('phone', ['link'])).stdout)).toMatchObject({code: 0});
		const restored = await Promise.all([open('desk'), open('phone'), open('tablet')]);
		const [annRestored, phoneRestored, tablet] = restored;
		await tablet.waitUntil(/ robert> /);
		await killLeader();
		await enter(tablet, '/nick rob');
		await phoneRestored.waitUntil(/ rob> /);
		await enter(phoneRestored, '/msg ann');
		await enter(tablet, '/msg ann from the tablet');
		await enter(annRestored, '/msg robert');
		const isWhole = (text: string) => conversation.test(text) && text.includes('from the tablet');
		await Promise.all(restored.map(screen => screen.waitUntil(isWhole)));
		const [, second = ''] = /^(\w{8}) /m.exec((await run('tablet', ['devices'])).stdout) ?? [];
		expect(await run('tablet', ['unlink', second])).toMatchObject({code: 0});
		await phoneRestored.waitUntil(/this device was removed/);

		await run('new', ['join'], await invite('rob', '--recover'));
		await tablet.waitUntil(/this device was removed/);
		const recovered = await open('new');
		await enter(recovered, '/msg ann');
		await recovered.waitUntil(text => isWhole(text) && / rob> /.test(text));
	},
	600_000,
);
