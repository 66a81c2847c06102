import {describe, expect, jest} from '@jest/globals';
import {followRestore} from './restore-advice.ts';
import {documentedSteps, hosts, Machines, test} from './restore-machines.ts';

jest.setTimeout(180_000);

describe('a restore on three machines', () => {
	test('is refused while a replica runs, and loses nothing if it is repeated', async () => {
		const machines = await new Machines().found();
		const withoutLastStop = documentedSteps.slice(0, 4).toSpliced(2, 1);
		expect(await machines.follow(withoutLastStop)).toEqual([
			expect.stringContaining('r2 is still running at cat:7100'),
		]);
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.succeed('cat', '--plain', 'july\n');
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.expectChat(['january', 'july']);
		expect(machines.hasFormer('june')).toBe(true);
	});

	test('needs no ticket in a shared home', async () => {
		const machines = await new Machines({isShared: true}).found();
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.expectChat(['january']);
	});

	test('works after a total loss as `backup` and `restore` describe it', async () => {
		const machines = await new Machines().found();
		const [, host, line] = /on (\w+), run: .*paxos-chat (.*)/.exec(
			await machines.succeed('bee', 'backup friday'),
		)!;
		expect(host).toBe('bee');
		await machines.loseEverything();
		const advice = await machines.succeed('bee', line!.replace('friday', 'monday'));
		const started = await followRestore(advice, (name, words) => machines.start(name, words));
		expect(started.toSorted()).toEqual(hosts);
		await machines.expectChat(['january']);
	});
});
