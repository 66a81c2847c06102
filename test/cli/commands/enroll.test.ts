import {randomBytes} from 'node:crypto';
import {cpSync, existsSync, rmSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import type {DeviceReadMarks} from '../../../source/chat/model/protocol/events.ts';
import {loadReadMarks, saveReadMarks} from '../../../source/chat/storage/directory/read-marks-file.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {waitUntil} from '../test-process.ts';
import {createFounder, createSuccessor, Machine, startChat} from './enrolled-machines.ts';

const timeoutMs = 240_000;
const wrap = (line: string): string => line.replace(/.{70}/g, '$&\r\n');

describe('enroll on a new machine', () => {
	test('accepts the ticket of a cluster.json that is full of comments', async () => {
		const [ant, bee] = [await createFounder(), new Machine()];
		const comments = randomBytes(700_000)
			.toString('base64')
			.replace(/.{1,100}/g, '// $&\n');
		writeFileSync(join(ant.path, 'cluster.json'), comments + ant.read('cluster.json'));
		await bee.must('enroll --id 1', await ant.must('ticket'));
		expect(bee.read('cluster.json') === ant.read('cluster.json')).toBe(true);
	});

	test(
		'refuses bad input, and accepts a wrapped ticket before the founder runs',
		async () => {
			const [ant, bee] = [await createFounder(), new Machine()];
			const ticket = await ant.must('ticket');
			expect(ticket).toMatch(/^paxos-chat-SECRET-1-[\w-]+\n$/);
			await bee.leavesAlone('enroll', ticket, 2, /pass --id \(0 for 127.0.0.1:\d+, 1 for/);
			await bee.leavesAlone('enroll --id 7', ticket, 2, /has no r7/);
			await bee.leavesAlone('enroll --id 1', '', 2, /no ticket was given/);
			await bee.leavesAlone('enroll --id 1', ticket.slice(0, -2), 2, /incomplete or mistyped/);
			await bee.leavesAlone('enroll --id 1', ticket.replace('-1-', '-2-'), 2, /another version/);
			await bee.leavesAlone('join', ticket, 2, /this is a ticket/);
			expect(existsSync(join(bee.path, 'data'))).toBe(false);

			await bee.must('enroll --id 1', wrap(ticket));
			for (const path of ['cluster.json', 'data/secret']) expect(bee.read(path)).toBe(ant.read(path));
			expect(statSync(join(bee.path, 'data/secret')).mode & 0o77).toBe(0);
			await bee.leavesAlone('enroll', ticket, 0, /already r1/);
			await ant.leavesAlone(
				'enroll --id 1',
				ticket,
				2,
				/already has r0 .* --data data-1 --secret-file data\/secret/,
			);
		},
		timeoutMs,
	);

	test(
		'takes a pasted ticket without showing it, and stops at Ctrl+C',
		async () => {
			const [ant, bee] = [await createFounder(), new Machine()];
			const ticket = (await ant.must('ticket')).trim();
			const prompt = async () => {
				const terminal = new TestTerminal(['enroll', '--id', '1'], {cwd: bee.path});
				await terminal.waitUntil(/paste the ticket/);
				return terminal;
			};
			const interrupted = await prompt();
			interrupted.write(`${ticket.slice(0, 100)}\u0003`);
			expect(await interrupted.waitForExit()).toBe(130);

			const terminal = await prompt();
			terminal.write(`${ticket.slice(0, 100)}\r`);
			await terminal.waitUntil(/incomplete or mistyped/);
			// A terminal in line mode would cut this line.
			terminal.write(`${' '.repeat(5000)}${ticket}\r`);
			expect(await terminal.waitForExit()).toBe(0);
			expect(terminal.rawOutput).not.toContain(ticket.slice(0, 30));
			expect(bee.read('data/secret')).toBe(ant.read('data/secret'));
		},
		timeoutMs,
	);

	test(
		'writes a --secret-file, and needs no ticket in a shared folder',
		async () => {
			const [ant, bee] = [await createFounder(), new Machine()];
			await bee.must('enroll --id 1 --secret-file key --config other.json', await ant.must('ticket'));
			expect(bee.read('key')).toBe(ant.read('data/secret'));
			expect(Object.keys(bee.files())).toEqual(['data/replica-1/meta']);
			expect(await bee.must('ticket --secret-file key --config other.json')).toBe(await ant.must('ticket'));
			expect(await ant.must('enroll --id 2 --data data-2 --secret-file data/secret', '\n')).toContain(
				'now r2',
			);
		},
		timeoutMs,
	);

	test(
		'changes nothing if it cannot write the --secret-file, and accepts one that is in place',
		async () => {
			const [ant, bee] = [await createFounder(), new Machine()];
			const ticket = await ant.must('ticket');
			const line = 'enroll --id 1 --secret-file mounted/key';
			await bee.leavesAlone(
				line,
				ticket,
				1,
				/mounted\/key cannot be written.*put the cluster's secret there/,
			);
			cpSync(join(ant.path, 'data/secret'), join(bee.path, 'mounted/key'));
			expect(await bee.must(line, ticket)).toContain('now r1');
		},
		timeoutMs,
	);
});

test(
	'the errors for wrong files advise a ticket, which repairs them',
	async () => {
		const [ant, stranger, bee] = [await createFounder(), await createFounder(), new Machine()];
		const ticket = await (await createSuccessor(ant)).must('ticket');
		await bee.must('enroll --id 1', ticket);
		const files = () => bee.files('{cluster.json,data/secret,data/replica-1/meta}');
		const healthy = files();
		const secret = bee.read('data/secret');
		for (const [path, text] of [
			['data/secret', secret.replace(/KEY-----\n.{8}/, 'KEY-----\n')],
			['data/secret', secret.slice(0, 65)],
			['data/secret', 'no secret'],
			['data/secret', stranger.read('data/secret')],
			['cluster.json', stranger.read('cluster.json')],
		] as const) {
			writeFileSync(join(bee.path, path), text);
			expect((await bee.run('replica 1')).stderr).toMatch(/enroll` with a ticket/);
			await bee.must('enroll', ticket);
			expect(files()).toEqual(healthy);
		}
	},
	timeoutMs,
);

test(
	'a running cluster gains a client, repairs a machine, and keeps its ticket out of the chat',
	async () => {
		const {ant, bee, cat, ticket} = await startChat();
		await bee.leavesAlone('enroll', ticket, 0, /already r1/);
		const laptop = new Machine();
		await laptop.leavesAlone('enroll --id 1', ticket, 1, /r1 is already running/);
		await laptop.must('enroll --client', ticket);
		await laptop.leavesAlone('enroll --client', ticket, 0, /already a client/);
		await laptop.leavesAlone('enroll --client', await laptop.must('invite bob'), 2, /this is an invitation/);

		const lines = wrap(ticket.trim()).split('\r\n').slice(0, -1);
		const requests = [
			{text: `use ${ticket.trim()}`},
			...[ticket.trim(), ...lines].map(text => ({text, room: '@alice'})),
		];
		const input = requests.map(request => `${JSON.stringify(request)}\n`).join('');
		const {stdout} = await laptop.run('--json --nick carol', input);
		expect(stdout.match(/contains a ticket/g)).toHaveLength(requests.length);

		// A foreign ticket is refused although its cluster runs, and is waiting for this id.
		const stranger = await createFounder();
		await stranger.start('0');
		const foreign = await stranger.must('ticket');
		await cat.stop();
		await cat.leavesAlone('enroll', foreign, 1, /another cluster, which still works/);
		await laptop.leavesAlone('enroll --client', foreign, 1, /another cluster, which still works/);

		const files = cat.files();
		rmSync(join(cat.path, 'data/secret'));
		await cat.must('enroll', ticket);
		expect(cat.files()).toEqual(files);
		writeFileSync(join(cat.path, 'data/secret'), stranger.read('data/secret'));
		expect(await cat.must('enroll', ticket)).toMatch(
			/^the former secret and cluster.json are in data\/former-[\d-]+$/m,
		);

		rmSync(join(cat.path, 'data'), {recursive: true});
		expect(await cat.must('enroll --id 2', ticket)).toMatch(/then run: .* replace 2$/m);
		await cat.start('2');
		await cat.must('replace 2');
		await ant.untilHealthy();
	},
	timeoutMs,
);

test(
	'after a restore, a machine gives up its storage only for a cluster that is waiting for it',
	async () => {
		const {ant, bee, cat, ticket: oldTicket} = await startChat();
		const founder = await createSuccessor(ant);
		const ticket = await founder.must('ticket');
		await Promise.all([ant.stop(), bee.stop()]);
		const beesMarks = join(bee.path, 'data/replica-1/read-marks');
		const marksUpTo = (position: number): DeviceReadMarks => [['a'.repeat(32), [['#ops', position, 1]]]];
		await saveReadMarks(beesMarks, marksUpTo(9), systemDisk);
		await saveReadMarks(join(founder.path, 'data/replica-0/read-marks'), marksUpTo(0), systemDisk);
		await bee.leavesAlone('enroll', ticket, 3, /start the restored replica first/);
		await founder.start('0');
		await cat.leavesAlone('enroll', ticket, 1, /r2 of another cluster is running/);
		await bee.leavesAlone('enroll --client', ticket, 2, /omit --client/);
		await bee.leavesAlone('enroll --id 2', ticket, 1, /has been r1/);

		const config = JSON.parse(bee.read('cluster.json'));
		config.replicas[1].bind = 'localhost';
		writeFileSync(join(bee.path, 'cluster.json'), JSON.stringify({...config, connections: 7}));
		const before = ['cluster.json', 'data/secret', 'data/replica-1/chat.jsonl'].map(path => bee.read(path));
		const output = await bee.must('enroll', ticket);
		// This successor was not restored, so nothing says that it has any of the old messages.
		expect(output).not.toContain('rm -r');
		const former = /the former chat is in (\S+), .* perhaps messages that the new chat lacks/.exec(
			output,
		)![1]!;
		expect(
			['cluster.json', 'secret', 'replica-1/chat.jsonl'].map(path => bee.read(join(former, path))),
		).toEqual(before);
		expect(output).toContain('has replaced "connections"');
		expect(JSON.parse(bee.read('cluster.json'))).toEqual(config);
		cpSync(join(founder.path, 'cluster.json'), join(bee.path, 'cluster.json'));
		await bee.start('1');
		await founder.must('--nick alice', 'two\n');
		// The former chat's read marks would hide the new one's messages.
		await waitUntil(() => existsSync(beesMarks), "the founder's read marks");
		expect(await loadReadMarks(beesMarks, systemDisk)).toEqual(marksUpTo(0));
		await bee.stop();

		await bee.leavesAlone('enroll', ticket, 0, /already r1/);
		await bee.leavesAlone('enroll', oldTicket, 1, /r1 already has a vote/);
		await cat.stop();
		await bee.leavesAlone('enroll', oldTicket, 3, /refuse this ticket/);
		await new Machine().leavesAlone('enroll --client', oldTicket, 3, /refuse this ticket/);

		// Storage is judged by its own identity, not by a secret that was copied beside it.
		cpSync(join(founder.path, 'data/secret'), join(cat.path, 'data/secret'));
		expect(await cat.must('enroll', ticket)).toContain('the former chat is in');
		await Promise.all([bee.start('1'), cat.start('2')]);
		await founder.untilHealthy();
	},
	timeoutMs,
);

test(
	'a ticket is refused once its cluster has been replaced by one with another TLS key',
	async () => {
		const [ant, founder] = [await createFounder(), new Machine()];
		cpSync(join(ant.path, 'cluster.json'), join(founder.path, 'cluster.json'));
		await founder.must('secret');
		await founder.start('0');
		await new Machine().leavesAlone('enroll --id 1', await ant.must('ticket'), 3, /refuse this ticket/);
	},
	timeoutMs,
);
