import {describe, expect, jest} from '@jest/globals';
import {followRestore} from './advice.ts';
import {documentedSteps, expectRecovery, hosts, Machines, test} from './machines.ts';

jest.setTimeout(180_000);

for (const [index, step] of documentedSteps.entries()) {
	// The steps on cat are those on bee.
	if (step.host === 'cat') continue;
	const elsewhere = {...step, host: hosts[hosts.indexOf(step.host) === 0 ? 1 : 0]!};

	describe(`a restore loses nothing if \`${step.line}\` on ${step.host}`, () => {
		test('is skipped', () => expectRecovery(documentedSteps.toSpliced(index, 1)));
		test('is done twice', () => expectRecovery(documentedSteps.toSpliced(index, 0, step)));
		test(`is done on ${elsewhere.host}`, () => expectRecovery(documentedSteps.with(index, elsewhere)));
	});
}

describe('a restore on three machines', () => {
	test('needs no ticket in a shared home', async () => {
		const machines = await new Machines({isShared: true}).found();
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.expectChat(['january']);
	});

	test('loses no message if it starts from the data of a machine that lags', async () => {
		const machines = await new Machines().found();
		const on = (host: string, ...lines: string[]) => lines.map(line => ({host, line}));
		const stopAll = hosts.flatMap(host => on(host, 'stop --if-running'));
		const restoreOn = (host: string) => on(host, 'restore data --replace --last 9', 'cluster', 'ticket');
		await machines.follow(on('ant', 'stop'));
		await machines.succeed('bee', '--plain', 'july\n');
		expect(await machines.follow(restoreOn('ant').slice(0, 1))).toEqual([
			expect.stringMatching(/^ant: .*r1 is still running/),
		]);
		expect(await machines.follow([...stopAll, ...restoreOn('ant'), ...on('bee', 'enroll')])).toEqual([
			expect.stringMatching(/^bee: .*messages up to #3, but the restored chat only up to #2/),
		]);
		const others = ['ant', 'cat'].flatMap(host => on(host, 'enroll', 'cluster'));
		expect(await machines.follow([...stopAll, ...restoreOn('bee'), ...others])).toEqual([]);
		await machines.expectChat(['january', 'june', 'july']);
	});

	test('works after a total loss as `restore` describes it', async () => {
		const machines = await new Machines().found();
		await machines.loseEverything();
		const advice = await machines.succeed('bee', 'restore monday --replace --id 1');
		const started = await followRestore(advice, (name, words) => machines.start(name, words));
		expect(started.toSorted()).toEqual(hosts);
		await machines.expectChat(['january']);
	});
});
