import {expect} from '@jest/globals';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {
	followPage,
	Reader,
	skipOnNewCluster,
	skipOnRunningCluster,
	test,
	timeoutMs,
} from './assignment-reader.ts';

test(
	'docs/assignment.md works on one machine, and leaves identical logs after each case',
	() => followPage(new Reader('one machine'), skipOnNewCluster),
	timeoutMs,
);

test(
	'docs/assignment.md works with case 4 on the running cluster, for an account that has joined another chat',
	async () => {
		const reader = new Reader('one machine');
		const teamLog = await reader.joinTeam();
		await followPage(reader, skipOnRunningCluster);
		expect(teamLog().match(/"text":"[^"]*"/g)).toEqual(['"text":"for the team"']);
	},
	timeoutMs,
);

test(
	'docs/assignment.md works in zsh, on five machines that share the home folder of a rehearsal, and then on one again',
	async () => {
		const ids = [0, 1, 2, 3, 4];
		const homes = temporaryDirectory();
		const rehearsal = new Reader('one machine', homes);
		await rehearsal.setUp();
		await rehearsal.follow('Start the replicas', 'Case 1: normal operation');
		const rehearsed = await rehearsal.commonLog(ids);
		await rehearsal.type('client$ paxos-chat stop');

		const demonstration = new Reader('a shared home folder', homes);
		await followPage(demonstration, skipOnNewCluster);
		const demonstrated = await demonstration.commonLog(ids);
		expect(await rehearsal.commonLog(ids)).toEqual(rehearsed);

		const encore = new Reader('one machine', homes);
		await encore.setUp({hasRunBefore: true});
		await encore.follow('Start the replicas', 'Case 1: normal operation');
		expect(await demonstration.commonLog(ids)).toEqual(demonstrated);
	},
	timeoutMs,
);

test('a replica that finds the data of another machine names the flags that let it start', async () => {
	const reader = new Reader('a shared home folder');
	await reader.setUp();
	await reader.type(`r1$ unset PAXOS_CHAT_DATA PAXOS_CHAT_SECRET_FILE
r1$ paxos-chat replica 1
…if their machines share this directory, use \`--data data-1 --secret-file data/secret\` here…
r1$ paxos-chat replica 1 --data data-1 --secret-file data/secret &
… r1 is listening on …`);
});
