import {describe, expect, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {assertPortable} from '../../../source/node/encoding/portability.ts';
import {start} from '../fixtures.ts';

const regExp = (source: string, flags = '') => new RegExp(source, flags);

test('`submit` refuses a command that Node 22.13 cannot decode, or decodes differently', async () => {
	const [port] = await freePorts(1);
	const {node} = await start(port!, {found: true});
	const values = [
		new (Reflect.get(globalThis, 'Float16Array'))(1),
		regExp('(?i:a)'),
		regExp('[(?](?-i:a)'),
		regExp('(?<a>x)|(?<a>y)'),
		regExp(String.raw`(?<a>x)|(?<\u0061>y)`),
		regExp(String.raw`\p{Script=Garay}`, 'u'),
		new URL('http://\u{16ebb}.example'),
		new URL('http://ü\u{1c8a}.example'),
	];
	for (const value of values)
		await expect(node.submit({key: 'a', value})).rejects.toMatchObject({
			code: 'NOT_SERIALIZABLE',
			message: expect.stringContaining('not every supported version of Node'),
		});
});

test('`submit` says where a command holds a value that no version of Node can store', async () => {
	const [port] = await freePorts(1);
	const {node} = await start(port!, {found: true});
	await expect(node.submit({key: 'a', value: new Error('no')})).rejects.toThrow('not plain data at .value');
	await expect(node.submit({key: 'a', value: Promise.resolve()})).rejects.toThrow(/a Promise.* at \.value$/);
});

describe('assertPortable', () => {
	test.each<unknown>([
		/^(?:a|(?<b>b))(?=c)(?!d)(?<=e)(?<!f)\k<b>$/dgimsy,
		/\(?i:[(?i:]/,
		/\p{Lu}\P{L}\u{1f600}\d\./u,
		regExp('[[a-z]--[b]](?:c)', 'v'),
		/\p{Script=Greek}\p{scx=Han}\P{Letter}\p{gc=Lu}\p{Emoji_Presentation}/u,
		new URL('https://example.org/a b?c=^'),
		new URL('https://münchen.example'),
		new URL('https://пример.рф'),
		new URL('https://例え.テスト'),
		new URL('data:text/plain,a b'),
		Buffer.of(1),
		new Float32Array(1),
		Object.create(null),
	])('accepts %p', value => {
		expect(() => assertPortable(value)).not.toThrow();
	});
});
