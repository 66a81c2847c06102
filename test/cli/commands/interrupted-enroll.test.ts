import {globSync, mkdirSync, readdirSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {findHoldings} from '../../../source/chat/admin/enrollment/enrollment.ts';
import {readSecret} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {killAtEachStep} from '../../support/kill-at-each-step.ts';
import {createSuccessor, Machine, startChat} from './enrolled-machines.ts';

test('enroll can be killed at each file operation, and is then completed by the same command', async () => {
	const {ant, bee, cat} = await startChat();
	await Promise.all([ant, bee, cat].map(machine => machine.stop()));
	const founder = await createSuccessor(ant);
	await founder.start('0');
	const input = await founder.must('ticket');
	const secret = (await readSecret({data: join(founder.path, 'data')}))!;
	const oldFiles = globSync('{secret,replica-1/{meta,chat.jsonl,journal/*}}', {cwd: join(bee.path, 'data')});
	expect(oldFiles.length).toBeGreaterThan(3);

	async function expectEnrolled({path}: Machine): Promise<void> {
		const paths = {data: join(path, 'data'), config: join(path, 'cluster.json')};
		const config = founder.read('cluster.json');
		expect(await findHoldings(paths, secret)).toEqual({own: [1], foreign: [], secret: 'same', config});
		expect(readdirSync(paths.data).filter(name => /\.new$|unfinished/.test(name))).toEqual([]);
	}

	const emptied = new Machine();
	const older = 'data/former-2020-01-01-000000';
	for (const {path} of [emptied, bee]) mkdirSync(join(path, older), {recursive: true, mode: 0o700});
	const kills = await Promise.all([
		killAtEachStep(['enroll', '--id', '1'], {template: emptied.path, input}, async ({cwd, repeat}) => {
			expect(await repeat()).toMatchObject({code: 0, stdout: expect.not.stringContaining('former')});
			await expectEnrolled(new Machine(cwd));
		}),
		killAtEachStep(['enroll'], {template: bee.path, input}, async ({cwd, repeat}) => {
			const machine = new Machine(cwd);
			rmSync(join(cwd, older), {recursive: true});
			const {code, stdout, stderr} = await repeat();
			expect({code, stderr}).toEqual({code: 0, stderr: ''});
			await expectEnrolled(machine);
			const formerSecrets = Object.keys(machine.files('data/former-*/secret'));
			expect(formerSecrets).toHaveLength(1);
			const former = formerSecrets[0]!.replace('/secret', '');
			for (const name of oldFiles)
				expect(machine.read(join(former, name))).toBe(bee.read(join('data', name)));
			expect(stdout).toMatch(new RegExp(`the former chat is in ${former},|already r1`));
		}),
	]);
	expect(Math.min(...kills)).toBeGreaterThan(10);
}, 600_000);
