import {readFileSync} from 'node:fs';
import {expect, test} from '@jest/globals';
import * as core from '../../source/consensus/public.ts';

const readme = readFileSync(new URL('../../source/consensus/README.md', import.meta.url), 'utf8');
const [, example = ''] = /```js\n([\s\S]*?)```/.exec(readme) ?? [];

test('the example in the consensus README decides a value while one of three replicas is down', () => {
	const body = example.replace(/^import (\{.*\}) from 'paxos-chat\/consensus';$/m, 'const $1 = core;');
	const printed: unknown[] = [];
	new Function('core', 'console', body)(core, {log: (value: unknown) => printed.push(value)});
	expect(printed).toEqual([[['hello'], ['hello']]]);
});

test('the example in the consensus README has at most 40 lines', () => {
	expect(example.trimEnd().split('\n').length).toBeLessThanOrEqual(40);
});
