import {homedir} from 'node:os';
import {describe, expect, jest, test} from '@jest/globals';
import {argumentsOf, type Command, flagsOf} from '../../../cli/arguments/command.ts';
import {commands} from '../../../cli/arguments/command-table.ts';
import {flagTable, spellingOf} from '../../../cli/arguments/flags.ts';
import {helpOf, mainHelp} from '../../../cli/arguments/help.ts';
import {parseArguments} from '../../../cli/arguments/parse-arguments.ts';
import {readConfig} from '../../../source/chat/index.ts';
import {nickRule} from '../../../source/chat/model/protocol/limits.ts';
import {UserError} from '../../../source/common/errors.ts';
import {shellQuote} from '../../../source/common/platform.ts';
import {onCleanup} from '../../support/cleanup.ts';

const split = (line: string) => line.split(' ').filter(word => word !== '');

const secretArgument =
	'an invitation is secret, and other users can see arguments: run npx paxos-chat join, then paste it';

describe('parseArguments', () => {
	const run = (line: string) => {
		const parsed = parseArguments(split(line));
		if (parsed.type !== 'run') throw new Error(`${line}: ${parsed.type}`);
		return parsed;
	};

	test('runs the chat with defaults if there are no arguments', () => {
		const {name, args: rest, flags} = run('');
		expect({name, rest}).toEqual({name: 'chat', rest: []});
		expect(flags).toMatchObject({config: 'cluster.json', data: 'data', json: false, skip: []});
		expect(flags.nick).toBeUndefined();
		expect(flags.batch).toBeUndefined();
	});

	test('accepts flags before, after and between arguments', () => {
		for (const line of ['--timeout 5 loss 10% 2', 'loss --timeout=5 10% 2', 'loss 10% 2 --timeout 5']) {
			const {name, args: rest, flags} = run(line);
			expect({name, rest, timeout: flags.timeout}).toEqual({name: 'loss', rest: ['10%', '2'], timeout: 5});
		}
	});

	test('converts the values of flags', () => {
		expect(run('--batch 10000 --clients 8 --size 16 --json --history h.jsonl').flags).toMatchObject({
			batch: 10_000,
			clients: 8,
			size: 16,
			json: true,
			history: 'h.jsonl',
		});
		expect(run('replica 0 --skip 5 --skip=7 --loss 25% --faults').flags).toMatchObject({
			skip: [5, 7],
			loss: 0.25,
			faults: true,
			noFaults: false,
		});
		expect(run('cluster --no-faults').flags).toMatchObject({faults: false, noFaults: true});
		expect(run('--data old/').flags.data).toBe('old');
		expect(run('--data /').flags.data).toBe('/');
		expect(run('--no-color').flags).toMatchObject({noColor: true, color: undefined});
		expect(run('--color=never --timeout 0.5 --nick Zoë').flags).toMatchObject({
			color: 'never',
			timeout: 0.5,
			nick: 'Zoë',
		});
	});

	test('takes everything after -- as arguments', () => {
		expect(run('demo -- --watch').args).toEqual(['--watch']);
	});

	test('accepts any number of repeated arguments', () => {
		expect(run('demo').args).toEqual([]);
		expect(run('demo a b c').args).toEqual(['a', 'b', 'c']);
	});

	test('shows help even with missing or extra arguments', () => {
		expect(parseArguments(['--help'])).toEqual({type: 'help', command: null});
		expect(parseArguments(['-h'])).toEqual({type: 'help', command: null});
		expect(parseArguments(['help'])).toEqual({type: 'help', command: null});
		expect(parseArguments(split('kill --help'))).toEqual({type: 'help', command: 'kill'});
		expect(parseArguments(split('-h kill 1 2 3'))).toEqual({type: 'help', command: 'kill'});
		expect(parseArguments(split('help kill'))).toEqual({type: 'help', command: 'kill'});
	});

	test('returns the package version', () => {
		expect(parseArguments(['--version'])).toEqual({
			type: 'version',
			version: expect.stringMatching(/^\d+\.\d+\.\d+/),
		});
	});
});

describe('parseArguments rejects with exit code 2', () => {
	const noNick = `must be ${nickRule()}`;
	const noF =
		'f is not a flag; set "f" and list the replicas in cluster.json, or start a new local cluster with --replicas N (5 for f = 2)';
	const table: ReadonlyArray<readonly [line: string, message: string]> = [
		['kil 1', 'unknown command "kil"; did you mean kill?'],
		['hello', 'unknown command "hello"; see npx paxos-chat --help'],
		['KILL 1', 'unknown command "KILL"; did you mean kill?'],
		['toString', 'unknown command "toString"; see npx paxos-chat --help'],
		['help me', 'unknown command "me"; see npx paxos-chat --help'],
		['--bathc 5', 'unknown flag --bathc; did you mean --batch?'],
		['--frobnicate', 'unknown flag --frobnicate; see npx paxos-chat --help'],
		['--frobnicate=1', 'unknown flag --frobnicate; see npx paxos-chat --help'],
		['--readOnly', 'unknown flag --readOnly; did you mean --read-only?'],
		['--config.x y', 'unknown flag --config.x; did you mean --config?'],
		['--constructor', 'unknown flag --constructor; see npx paxos-chat --help'],
		['-x', 'unknown flag -x; see npx paxos-chat --help'],
		['-hx', 'unknown flag -hx; see npx paxos-chat --help'],
		['-f 2', `-f: ${noF}`],
		['--f 2', `--f: ${noF}`],
		['replica 0 --f=2', `--f: ${noF}`],
		['-f2', `-f2: ${noF}`],
		['--help --bathc', 'unknown flag --bathc; did you mean --batch?'],
		['--batch', '--batch: N is missing: must be a whole number from 1 to 1000000000'],
		['--batch --json', '--batch: N is missing: must be a whole number from 1 to 1000000000'],
		['--batch=', '--batch: N is missing: must be a whole number from 1 to 1000000000'],
		['--batch abc', '--batch: must be a whole number from 1 to 1000000000, got "abc"'],
		['--batch -5', '--batch: must be a whole number from 1 to 1000000000, got "-5"'],
		['--batch 0', '--batch: must be a whole number from 1 to 1000000000, got "0"'],
		['--batch 1e3', '--batch: must be a whole number from 1 to 1000000000, got "1e3"'],
		['--batch 1.5', '--batch: must be a whole number from 1 to 1000000000, got "1.5"'],
		['--batch 1 --batch 2', '--batch: can only be given once'],
		['--batch 1 --size 4097', '--size: must be a whole number from 16 to 4096, got "4097"'],
		['--timeout 0', '--timeout: must be a positive number of seconds, at most 1000000, got "0"'],
		['--timeout soon', '--timeout: must be a positive number of seconds, at most 1000000, got "soon"'],
		['--nick System', `--nick: ${noNick}, and not system, got "System"`],
		['--nick a/b', `--nick: ${noNick}, without "/", got "a/b"`],
		...['__', '12345678901234567'].map(
			nick => [`--nick ${nick}`, `--nick: ${noNick}, got "${nick}"`] as const,
		),
		['--color sometimes', '--color: must be auto, always or never, got "sometimes"'],
		['--color', '--color: WHEN is missing: must be auto, always or never'],
		['--json=yes --batch 1', '--json: takes no value'],
		['--no-json', 'unknown flag --no-json; see npx paxos-chat --help'],
		['--via x', '--via: must be the id of a replica, from 0 to 1000, got "x"'],
		['replica 0 --loss 1.5', '--loss: must be from 0 to 1, or from 0% to 100%, got "1.5"'],
		['replica 0 --loss 101%', '--loss: must be from 0 to 1, or from 0% to 100%, got "101%"'],
		['replica 0 --skip 0', '--skip: must be a whole number from 1 to 9007199254740990, got "0"'],
		...[
			'replica --no-faults',
			'kill --json 1',
			'web --read-only',
			'export --read-only',
			'record --read-only file',
			'verify --read-only',
			'backup --read-only monday',
			'monitor --timeout 5',
			'irc --via 1',
			'stop --nick bob',
			'export --plain',
			'verify --no-color',
			'demo --config five.json',
		].map(line => {
			const [name, flag] = split(line);
			return [line, `${flag}: not valid for ${name}; see npx paxos-chat ${name} --help`] as const;
		}),
		['--clients 4', '--clients: requires --batch'],
		['kill', 'kill: ID is missing; usage: paxos-chat kill ID…'],
		['loss', 'loss: P is missing; usage: paxos-chat loss P [ID…]'],
		['skip 1 2', 'skip: unexpected argument "2"; usage: paxos-chat skip [SLOT]'],
		['monitor now', 'monitor: unexpected argument "now"; usage: paxos-chat monitor'],
		['chat chat', 'chat: unexpected argument "chat"; usage: paxos-chat chat'],
		['join paxos-chat-1-secret', secretArgument],
		['paxos-chat-1-secret', secretArgument],
	];
	test.each(table)('%s: %s', (line, message) => {
		const parse = () => parseArguments(split(line));
		expect(parse).toThrow(UserError);
		expect(parse).toThrow(expect.objectContaining({message, exitCode: 2}));
	});

	test('an empty command and an empty value', () => {
		expect(() => parseArguments([''])).toThrow(
			new UserError('unknown command ""; see npx paxos-chat --help'),
		);
		expect(() => parseArguments(['--nick', ''])).toThrow(/^--nick: NAME is missing/);
	});
});

describe('a tilde that no shell has expanded', () => {
	function setVariables(variables: object): void {
		const replaced = jest.replaceProperty(process, 'env', {...process.env, ...variables});
		onCleanup(() => replaced.restore());
	}

	const refusal = (name: string, rest = '/chat') =>
		expect.objectContaining({
			exitCode: 2,
			message: `${name}: the ~ in ~${rest} was not expanded: write ${shellQuote(homedir() + rest)}, or './~${rest}' if you mean a folder named ~`,
		});

	test.each(['--data', '--config', '--secret-file', '--batch=1 --history', 'demo --watch --record'])(
		'is refused in %s',
		line => {
			const flag = split(line).at(-1)!;
			for (const rest of ['/chat', ''])
				expect(() => parseArguments(split(`${line}=~${rest}`))).toThrow(refusal(flag, rest));
		},
	);

	test.each(['PAXOS_CHAT_DATA', 'PAXOS_CHAT_CONFIG', 'PAXOS_CHAT_SECRET_FILE'])('is refused in %s', name => {
		setVariables({[name]: '~/chat'});
		expect(() => parseArguments([])).toThrow(refusal(name));
	});

	test('is refused in the variable that a bot reads', () => {
		setVariables({PAXOS_CHAT_CONFIG: '~/chat'});
		expect(() => readConfig()).toThrow(refusal('PAXOS_CHAT_CONFIG'));
	});

	test.each(['./~/chat', '~chat', 'chat/~'])('is accepted in %s, which overrides the variable', data => {
		setVariables({PAXOS_CHAT_DATA: '~/chat'});
		expect(parseArguments([`--data=${data}`])).toMatchObject({flags: {data}});
	});
});

describe('help', () => {
	const names = Object.keys(commands) as Array<keyof typeof commands>;

	test('lists every command by group, in at most 61 lines', () => {
		const lines = mainHelp().trimEnd().split('\n');
		expect(lines.length).toBeLessThanOrEqual(61);
		expect(lines.filter(line => line.length > 80)).toEqual([]);
		expect(lines.filter(line => /^[A-Z][a-z ]+$/.test(line))).toEqual([
			'Chat',
			'Demonstrate',
			'Inject faults',
			'Operate',
			'Members',
		]);
		for (const name of names) expect(lines).toContainEqual(expect.stringMatching(`^  ${name} `));
	});

	test('explains how to set f', () => {
		expect(mainHelp().replaceAll('\n', ' ')).toMatch(
			/To choose f, set "f" .* in cluster.json, .* --replicas N/,
		);
	});

	test.each(names)('for %s fits a terminal and has valid examples', name => {
		const text = helpOf(name);
		const command: Command = commands[name];
		for (const flag of flagsOf(command)) expect(text).toContain(spellingOf(flag));
		for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
		expect(command.examples.length).toBeGreaterThan(0);
		for (const [line] of command.examples) {
			const args = split(line.slice(line.indexOf('paxos-chat') + 'paxos-chat'.length));
			expect(parseArguments(args)).toMatchObject({type: 'run', name});
		}
	});

	test('has no flag that no command uses', () => {
		const used = new Set<string>(names.flatMap(name => flagsOf(commands[name])));
		expect(Object.keys(flagTable).filter(flag => !used.has(flag))).toEqual([]);
	});

	test('derives arguments from the usage', () => {
		expect(argumentsOf(commands.loss)).toEqual([
			{name: 'P', isOptional: false, isRepeated: false},
			{name: 'ID', isOptional: true, isRepeated: true},
		]);
		expect(argumentsOf(commands.demo)).toEqual([{name: 'SCENARIO', isOptional: true, isRepeated: true}]);
	});
});
