import {describe, expect, test} from '@jest/globals';
import {type Flags, parseFlags} from '../../../cli/arguments/flags.ts';
import {nickOf} from '../../../cli/cluster/context.ts';
import {parseReplicaId} from '../../../cli/cluster/replica-ids.ts';
import {shouldUseColor} from '../../../cli/tui/open-tui.ts';
import {parseConfig} from '../../../source/chat/model/configuration/config.ts';

describe('shouldUseColor', () => {
	const table: ReadonlyArray<
		readonly [flags: Partial<Flags>, environment: NodeJS.ProcessEnv, isTerminal: boolean, isOn: boolean]
	> = [
		[{}, {}, true, true],
		[{}, {}, false, false],
		[{}, {TERM: 'dumb'}, true, false],
		[{}, {NO_COLOR: '1'}, true, false],
		[{}, {NO_COLOR: ''}, true, true],
		[{}, {FORCE_COLOR: '1', NO_COLOR: '1'}, false, true],
		[{}, {FORCE_COLOR: '', TERM: 'dumb'}, false, true],
		[{}, {FORCE_COLOR: '0'}, true, false],
		[{color: 'always'}, {NO_COLOR: '1', FORCE_COLOR: '0'}, false, true],
		[{color: 'never'}, {FORCE_COLOR: '1'}, true, false],
		[{color: 'auto'}, {}, true, true],
		[{noColor: true}, {FORCE_COLOR: '1'}, true, false],
	];
	test.each(table)(
		'with flags %j, environment %j and terminal %j returns %j',
		(flags, environment, isTerminal, isOn) => {
			expect(shouldUseColor({color: undefined, noColor: false, ...flags}, environment, isTerminal)).toBe(
				isOn,
			);
		},
	);
});

test('derives the nick from --nick or the OS user name', () => {
	const before = process.env.USER;
	const nicks = ['alice', 'a.b c@d', 'Zoë', '', '...', 'abcdefghijklmnopqrstuvwxyz'].map(user => {
		process.env.USER = user;
		return nickOf(parseFlags({}), {});
	});
	if (before === undefined) delete process.env.USER;
	else process.env.USER = before;
	expect(nicks).toEqual(['alice', 'abcd', 'Zoë', expect.stringMatching(/^.+$/), 'guest', 'abcdefghijklmnop']);
	expect(nickOf(parseFlags({nick: ['bob']}), {})).toBe('bob');
});

test('rejects a replica id that is not in the cluster', () => {
	const replicas = [0, 1, 2].map(id => ({id, host: 'localhost', port: 7100 + id}));
	const cluster = parseConfig(JSON.stringify({f: 1, replicas}), 'x');
	for (const text of ['2', 'r2']) expect(parseReplicaId(cluster, 'ID', text)).toBe(2);
	const message = 'ID: must be the id of a replica of the cluster: 0, 1, 2, got';
	for (const text of ['3', '-1', 'r3', '', '1.0'])
		expect(() => parseReplicaId(cluster, 'ID', text)).toThrow(`${message} ${JSON.stringify(text)}`);
});
