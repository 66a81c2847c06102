import {writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {defaults, rulesHash, tunables} from '../../../../source/chat/model/configuration/cluster.ts';
import {parseConfig, readConfig} from '../../../../source/chat/model/configuration/config.ts';
import {UserError} from '../../../../source/common/errors.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';

const validFile = {
	f: 1,
	replicas: [
		{id: 0, host: '127.0.0.1', port: 7100},
		{id: 1, host: '127.0.0.1', port: 7101},
		{id: 2, host: '127.0.0.1', port: 7102},
	],
};
const withReplica = (index: number, change: object) => ({
	...validFile,
	replicas: validFile.replicas.map((replica, at) => (at === index ? {...replica, ...change} : replica)),
});

function errorOf(text: string): string {
	try {
		parseConfig(text, 'cluster.json');
	} catch (error) {
		expect(error).toBeInstanceOf(UserError);
		expect((error as UserError).exitCode).toBe(2);
		return (error as UserError).message;
	}

	throw new Error('the file was accepted');
}

describe('parseConfig with a valid file', () => {
	test('fills in all defaults', () => {
		const cluster = parseConfig(JSON.stringify(validFile), 'cluster.json');
		expect(cluster).toEqual({
			...defaults,
			open: false,
			isPersonal: true,
			f: 1,
			replicas: validFile.replicas.map(replica => ({...replica, bind: '127.0.0.1'})),
		});
	});

	test('keeps configured values, sorts replicas by id, and uses bind', () => {
		const text = JSON.stringify({
			...validFile,
			electionTimeoutMs: 700,
			skipHoldMs: 0,
			replicas: [
				{id: 2, host: '127.0.0.3', port: 7100, bind: '0.0.0.0'},
				{id: 0, host: 'localhost', port: 7100},
				{id: 1, host: '::1', port: 7100},
			],
		});
		const cluster = parseConfig(`\uFEFF${text}`, 'cluster.json');
		expect(cluster.electionTimeoutMs).toBe(700);
		expect(cluster.skipHoldMs).toBe(0);
		expect(cluster.replicas).toEqual([
			{id: 0, host: 'localhost', port: 7100, bind: 'localhost'},
			{id: 1, host: '::1', port: 7100, bind: '::1'},
			{id: 2, host: '127.0.0.3', port: 7100, bind: '0.0.0.0'},
		]);
	});

	test('allows overriding constants only in tests', () => {
		const text = JSON.stringify({...validFile, tickMs: 5});
		expect(parseConfig(text, 'cluster.json').tickMs).toBe(5);
		expect(() => parseConfig(text, 'cluster.json', false)).toThrow('cluster.json: tickMs: unknown key');
	});

	test('accepts one replica, and many', () => {
		for (const f of [0, 2, 50]) {
			const replicas = Array.from({length: 2 * f + 1}, (_, id) => ({id, host: 'localhost', port: 7000 + id}));
			expect(parseConfig(JSON.stringify({f, replicas}), 'x').replicas).toHaveLength(2 * f + 1);
		}
	});

	test('has defaults within their ranges', () => {
		for (const [value, min, max] of Object.values(tunables)) {
			expect(value).toBeGreaterThanOrEqual(min);
			expect(value).toBeLessThanOrEqual(max);
		}
	});
});

describe('parseConfig rejects an invalid file with a one-line error that locates the value', () => {
	const wholePort = 'must be a whole number from 1 to 65535';
	const table: ReadonlyArray<readonly [file: unknown, line: string]> = [
		[[], 'must be an object, got []'],
		['f', 'must be an object, got "f"'],
		[{}, 'f: is missing'],
		[{f: 1}, 'replicas: is missing'],
		[{...validFile, tls: false}, 'tls: must be true or omitted, got false'],
		[{...validFile, certificate: 'ants'}, 'certificate: must be a certificate in base64, got "ants"'],
		[{...validFile, f: '1'}, 'f: must be a whole number from 0 to 50, got "1"'],
		[{...validFile, f: 1.5}, 'f: must be a whole number from 0 to 50, got 1.5'],
		[{...validFile, f: -1}, 'f: must be a whole number from 0 to 50, got -1'],
		[{...validFile, f: 2}, 'replicas: must be 5 (2f + 1) with "f": 2, got 3'],
		[{...validFile, replicas: []}, 'replicas: must be 3 (2f + 1) with "f": 1, got 0'],
		[{...validFile, replicas: {}}, 'replicas: must be a list of replicas, got {}'],
		[{...validFile, replicas: [1, 2, 3]}, 'replicas[0]: must be an object, got 1'],
		[withReplica(1, {port: 'x'}), `replicas[1].port: ${wholePort}, got "x"`],
		[withReplica(1, {port: 0}), `replicas[1].port: ${wholePort}, got 0`],
		[withReplica(1, {port: 65_536}), `replicas[1].port: ${wholePort}, got 65536`],
		[withReplica(1, {port: null}), `replicas[1].port: ${wholePort}, got null`],
		[withReplica(1, {port: undefined}), 'replicas[1].port: is missing'],
		[withReplica(2, {host: ''}), 'replicas[2].host: must be a host name or an IP address, got ""'],
		[withReplica(2, {host: 'a b'}), 'replicas[2].host: must be a host name or an IP address, got "a b"'],
		[
			withReplica(2, {host: 'http://a'}),
			'replicas[2].host: must be a host name or an IP address, got "http://a"',
		],
		[withReplica(2, {host: '1.2.3'}), 'replicas[2].host: must be a host name or an IP address, got "1.2.3"'],
		[withReplica(2, {host: 7}), 'replicas[2].host: must be a host name or an IP address, got 7'],
		[
			withReplica(0, {host: '0.0.0.0'}),
			'replicas[0].host: must be an address that the other replicas can connect to, got "0.0.0.0"; use "bind" for the listen address',
		],
		[withReplica(0, {bind: 5}), 'replicas[0].bind: must be a host name or an IP address, got 5'],
		[withReplica(0, {prot: 5}), 'replicas[0].prot: unknown key; did you mean port?'],
		[withReplica(2, {id: 1}), 'replicas[2].id: 1 is also the id of replicas[1]'],
		[withReplica(2, {id: -1}), 'replicas[2].id: must be a whole number from 0 to 1000, got -1'],
		[withReplica(2, {port: 7100}), 'replicas[2]: 127.0.0.1:7100 is also the address of replicas[0]'],
		[{...validFile, colour: 'red'}, 'colour: unknown key'],
		[{...validFile, electionTimeout: 5}, 'electionTimeout: unknown key; did you mean electionTimeoutMs?'],
		[{...validFile, 'a b': 5}, '"a b": unknown key'],
		[
			{...validFile, electionTimeoutMs: 0},
			'electionTimeoutMs: must be a whole number from 300 to 600000, got 0',
		],
		[
			{...validFile, connections: 'a'.repeat(100)},
			`connections: must be a whole number from 1 to 100000, got "${'a'.repeat(59)}…`,
		],
	];
	for (const [file, line] of table)
		test(line, () => {
			expect(errorOf(JSON.stringify(file))).toBe(`cluster.json: ${line}`);
		});

	const texts: ReadonlyArray<readonly [text: string, line: string]> = [
		['', 'invalid JSON: unexpected end'],
		['{"f": 1,,\n}', 'line 1, column 9: invalid JSON: unexpected token comma'],
		['{"f": 1\n "replicas": []}', 'line 2, column 2: invalid JSON: unexpected token string'],
		['{\r\n\t"f": one\r\n}', 'line 2, column 7: invalid JSON: unexpected character'],
		['# what\n{}', 'line 1, column 1: invalid JSON: unexpected character'],
		['{\n  "f": [1,\n', 'invalid JSON: unexpected end'],
		['{\n  "f":', 'invalid JSON: unexpected end'],
	];
	for (const [text, line] of texts)
		test(`${line}, in ${JSON.stringify(text)}`, () => {
			expect(errorOf(text)).toBe(`cluster.json: ${line}`);
		});
});

test('readConfig reads a file, and reports one that is missing, a directory or too long', () => {
	const directory = temporaryDirectory();
	const path = join(directory, 'cluster.json');
	const advice = 'specify the file with --config FILE';
	expect(() => readConfig(path)).toThrow(`${path}: no such file; ${advice}`);
	expect(() => readConfig(directory)).toThrow(`${directory}: is a directory; ${advice}`);
	writeFileSync(path, ' '.repeat(1_048_577));
	expect(() => readConfig(path)).toThrow(`${path}: is longer than 1048576 bytes; ${advice}`);
	writeFileSync(path, JSON.stringify(validFile));
	expect(readConfig(path).f).toBe(1);
});

test('rulesHash depends only on settings that affect the replicated state', () => {
	const rules = (change: object) => rulesHash(parseConfig(JSON.stringify({...validFile, ...change}), 'x'));
	expect(rules({electionTimeoutMs: 900})).toBe(rules({}));
	expect(rules({sessions: 9})).not.toBe(rules({}));
	// Another value would split a cluster during its upgrade.
	expect(rules({})).toBe('13473bdc697500e2d4c05781bd210349');
});

test.each([
	['[', ']'],
	['{"a":', '}'],
])('quotes only the start of a value that is deeply nested in %s', (open, close) => {
	const nested = `${open.repeat(100_000)}1${close.repeat(100_000)}`;
	expect(errorOf(open.repeat(100_000))).toBe('cluster.json: is nested too deeply');
	expect(errorOf(`{"f":${nested}}`)).toBe(
		`cluster.json: f: must be a whole number from 0 to 50, got ${nested.slice(0, 60)}…`,
	);
});

test('quotes only the start of a long key', () => {
	expect(errorOf(JSON.stringify({...validFile, ['k'.repeat(100_000)]: 1}))).toBe(
		`cluster.json: ${'k'.repeat(60)}…: unknown key`,
	);
});
