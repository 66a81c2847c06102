import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {maxTextBytes} from '../../../source/chat/model/protocol/limits.ts';
import {startCluster} from '../../chat/server/test-cluster.ts';
import {Relay} from '../../irc/model/relay.ts';
import {root} from '../../source-files.ts';
import {TestDirectory, type TestProcess, waitUntil} from '../test-process.ts';

type Mode = {
	readonly name: string;
	readonly flags: readonly string[];
	encode(text: string): string;
	/** Returns the status that the program has reported for an input line, if it has. */
	statusOf(program: TestProcess, line: number, text: string): string | undefined;
};

const modes: readonly Mode[] = [
	{
		name: 'line mode',
		flags: [],
		encode: text => text,
		statusOf({stderr, stdout}, line, text) {
			const [problem] = new RegExp(`^line ${line}: .*`, 'm').exec(stderr) ?? [];
			if (problem) return problem.includes('may or may not') ? 'unknown' : 'failed';
			return stdout.includes(`: ${text}\n`) ? 'ok' : undefined;
		},
	},
	{
		name: '--json',
		flags: ['--json'],
		encode: text => JSON.stringify({text}),
		statusOf: ({stdout}, line) =>
			new RegExp(`"type":"result","line":${line},"status":"(\\w+)"`).exec(stdout)?.[1],
	},
];

/** How often a message with each status may be in the log. */
const allowedCopies: Record<string, readonly number[]> = {ok: [1], failed: [0], unknown: [0, 1]};

test.each(modes)(
	'the statuses of $name are true to the log after faults',
	async ({flags, encode, statusOf}) => {
		const cluster = await startCluster(0, {sessions: 1});
		const [replica] = cluster.config.replicas;
		const link = await Relay.start(() => replica!.port);
		const directory = new TestDirectory();
		directory.useReplicas({...cluster.config, replicas: [{...replica!, port: link.port}]});
		const program = directory.start(['--nick', 'ann', ...flags], join(root, 'cli/main.ts'));
		const copiesOf = (text: string) => cluster.messages(0).filter(each => each.text === text).length;
		const texts: string[] = [];
		const write = (text: string) => {
			texts.push(text);
			program.process.stdin!.write(`${encode(text)}\n`);
		};
		/** Writes a line whose answer is lost, and keeps the program offline during `fault`. */
		const writeDuring = async (text: string, fault: () => Promise<unknown>) => {
			link.onReply = () => {
				if (copiesOf(text) === 0) return;
				link.isDown = true;
				link.break();
			};
			write(text);
			await waitUntil(() => link.isDown, `the answer to "${text}"`);
			await fault();
			link.onReply = () => {};
			link.isDown = false;
		};

		write('before');
		await writeDuring('the replica restarts', () => cluster.stop(0).then(() => cluster.start(0)));
		write('x'.repeat(maxTextBytes + 1));
		const rival = cluster.connect({credentials: await cluster.operator()});
		await writeDuring('the session is evicted', () => rival.session('bob').submit('my turn'));
		write('after');
		program.process.stdin!.end();
		const {code} = await program.exited;

		const outcomes = texts.map((text, index) => ({
			status: statusOf(program, index + 1, text),
			copies: copiesOf(text),
		}));
		expect(outcomes.filter(({status = '', copies}) => !allowedCopies[status]?.includes(copies))).toEqual([]);
		expect(outcomes.map(({status}) => status)).toEqual(['ok', 'ok', 'failed', 'unknown', 'ok']);
		expect(code).toBe(1);
	},
);
