import {expect} from '@jest/globals';
import {
	followPage,
	Reader,
	skipOnNewCluster,
	skipOnRunningCluster,
	test,
	timeoutMs,
} from './assignment-reader.ts';

/**
 * How long it takes to explain the hole of case 4. This exceeds a client's timeout, and the default
 * `skipHoldMs`.
 */
const explanationMs = 70_000;

test(
	'docs/assignment.md works on five machines, and leaves identical logs after each case',
	() => followPage(new Reader('five machines'), reader => skipOnNewCluster(reader, explanationMs)),
	timeoutMs,
);

test(
	'docs/assignment.md works on five machines with case 4 on the running cluster, for a member of another chat',
	async () => {
		const reader = new Reader('five machines');
		const teamLog = await reader.joinTeam();
		await followPage(reader, skipOnRunningCluster);
		expect(teamLog().match(/"text":"[^"]*"/g)).toEqual(['"text":"for the team"']);
	},
	timeoutMs,
);

test(
	'a new cluster with three of five replicas asks for a fourth, and then starts in view 0',
	async () => {
		const reader = new Reader('five machines');
		await reader.setUp();
		const advice = 'a new cluster needs 4 of its 5 replicas for the first start: start one more replica';
		await reader.type(`r0$ paxos-chat replica 0 &
r1$ paxos-chat replica 1 &
r2$ paxos-chat replica 2 &
… WARN  r2 ${advice}
client$ paxos-chat monitor --once
founding: ${advice}
client$ echo hello | paxos-chat --nick alice
founding: ${advice}
r3$ paxos-chat replica 3 &
client$
#1 alice: hello
client$ paxos-chat monitor --once --json
…{"id":0,…"epoch":2,"view":0,"leader":0,…`);
	},
	timeoutMs,
);

test(
	'a slot that founding may need cannot be skipped, but the next one can',
	async () => {
		const reader = new Reader('five machines');
		await reader.setUp();
		// Each replica joins on its own, so that founding takes as many slots as it can.
		await reader.type(`r0$ paxos-chat replica 0 --skip 4; echo "code $?"
…--skip 4: founding the cluster may need that slot; the lowest that can be skipped is 5
code 2
r0$ paxos-chat replica 0 --skip 5 --faults &
r1$ paxos-chat replica 1 &
r2$ paxos-chat replica 2 &
… r2 view 0 enters view 0…: the voters are now r0 r1 r2
client$ paxos-chat skip
paxos-chat: …founding the cluster needs the next slots…
r3$ paxos-chat replica 3 &
… r3 view 0 enters view 0…: the voters are now r0 r1 r2 r3
r4$ paxos-chat replica 4 &
… r4 view 0 enters view 0…: the voters are now r0 r1 r2 r3 r4
client$ echo hello | paxos-chat --nick alice
waiting: slot 5 is a hole
r0$ kill -9 $!
client$
#1 alice: hello
client$ paxos-chat monitor --once --json
…{"id":1,…"epoch":3,"view":1,"leader":1,…`);
	},
	timeoutMs,
);
