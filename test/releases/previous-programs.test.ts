import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, jest} from '@jest/globals';
import {latestLogVersion} from '../../source/chat/model/state/log-version.ts';
import {Member} from '../cli/member.ts';
import {runCommand, TestDirectory, waitUntil} from '../cli/test-process.ts';
import {testWithTools} from '../support/tools.ts';
import {buildRelease, obstacleTo} from './previous-release.ts';

jest.setTimeout(600_000);

const ids = [0, 1, 2];

testWithTools(['git', 'tar'], obstacleTo('5e70627a'))(
	'a stopped cluster of 5e70627a starts on this build with all its data, and its programs are told to upgrade',
	async () => {
		const oldProgram = join(buildRelease('5e70627a'), 'cli/bin.js');
		const directory = await TestDirectory.create(1, {open: false});
		const operate = (...args: string[]) => runCommand(args, {cwd: directory.path, script: oldProgram});
		const chatLog = (id: number) =>
			readFileSync(join(directory.path, `data/replica-${id}/chat.jsonl`), 'utf8');
		const start = (id: number, program?: string) =>
			directory.start(['replica', `${id}`], program).untilListening();
		await operate('secret');
		const replicas = await Promise.all(ids.map(id => start(id, oldProgram)));
		const admit = async (nick: string) => new Member(oldProgram).join(await operate('invite', nick));
		const [ann, bob] = await Promise.all([admit('ann'), admit('bob')]);
		const oldJson = await ann.startJson();
		await (await bob.startJson()).post({room: '#ops', text: 'public'});
		await oldJson.post({edit: await oldJson.post({room: '@bob', text: 'privat'}), text: 'private'});
		await waitUntil(() => ids.every(id => chatLog(id).includes('"private"')), 'the edit in all logs');
		const stored = chatLog(0);

		// Members have upgraded before the replicas.
		expect(await runCommand(['send', 'main', 'too early'], bob)).toMatchObject({
			stdout: '',
			stderr: expect.stringMatching(/speaks protocol 20, but at least 21 is needed: update it\n$/),
		});

		// A rolling upgrade is not possible.
		await replicas[2]!.stop('SIGTERM');
		await (await start(2)).waitForLog(/speaks protocol 20, but at least 21 is needed: update it/);
		await Promise.all(replicas.map(replica => replica.stop('SIGTERM')));
		await Promise.all([start(0), start(1)]);
		const isRaised = (id: number) => chatLog(id).includes(`"logVersion":${latestLogVersion}`);
		await waitUntil(() => ids.every(isRaised), 'the new version of the log');
		for (const id of ids) expect(chatLog(id).slice(0, stored.length)).toBe(stored);

		const advice = /upgrade paxos-chat/;
		await waitUntil(
			() => advice.test(oldJson.running.stdout + oldJson.running.stderr),
			'advice to the open program',
		);
		for (const result of [await ann.run(['export']), await operate('invite', 'carl')])
			expect(result).toMatchObject({stdout: '', stderr: expect.stringMatching(advice)});

		// The same devices go on with this build.
		expect((await runCommand(['export', '#ops'], ann)).stdout).toContain('bob: public');
		expect((await runCommand(['export', '@ann'], bob)).stdout).toContain('ann: private');
		expect(await runCommand(['send', '@bob', 'upgraded'], ann)).toMatchObject({code: 0});
	},
);
