import {expect, test} from '@jest/globals';
import {type ReadLine, readLines} from '../../../cli/line-mode/input-lines.ts';

async function linesIn(chunks: ReadonlyArray<string | Uint8Array>, maxBytes = 10): Promise<ReadLine[]> {
	async function* stream() {
		yield* chunks;
	}

	const lines: ReadLine[] = [];
	for await (const line of readLines(stream(), maxBytes)) lines.push(line);
	return lines;
}

test('splits lines regardless of chunk boundaries', async () => {
	const expected = [
		{number: 1, text: 'one'},
		{number: 2, text: ''},
		{number: 3, text: 'zwei ö'},
	];
	const bytes = Buffer.from('one\n\nzwei ö\n');
	expect(await linesIn([bytes])).toEqual(expected);
	expect(await linesIn([...bytes].map(byte => Uint8Array.of(byte)))).toEqual(expected);
});

test('does not buffer an endless line', async () => {
	const chunk = Buffer.alloc(1_048_576, 0x61);
	const chunks = Array.from({length: 256}, () => chunk);
	const before = process.memoryUsage().arrayBuffers;
	const [line] = await linesIn(chunks);
	expect(line).toEqual({
		number: 1,
		start: 'a'.repeat(11),
		problem: `is ${256 * 1_048_576} bytes long, but the limit is 10`,
	});
	expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(64 * 1_048_576);
});

const tooLong = (bytes: number, start: string) => ({
	start,
	problem: `is ${bytes} bytes long, but the limit is 10`,
});
const notUtf16 = {start: '', problem: 'starts a part that is not valid UTF-16, where reading stopped'};
const zero = {
	start: expect.any(String),
	problem: 'contains a NUL byte, as binary files and UTF-16 without a byte order mark do',
};

test.each<[string, Array<string | Uint8Array>, Array<string | object>]>([
	['accepts a last line without a newline', ['a\nb'], ['a', 'b']],
	['yields no line for empty input', [], []],
	['yields one empty line for a lone newline', ['\n'], ['']],
	['removes a carriage return only at the end of a line', ['a\rb\r\n', '\r\n'], ['a\rb', '']],
	['does not count a trailing carriage return toward the limit', ['1234567890\r\n'], ['1234567890']],
	[
		'refuses a line that is one byte too long',
		['1234567890\n12345', '678901\n', 'ok\n'],
		['1234567890', tooLong(11, '12345678901'), 'ok'],
	],
	['counts bytes, not characters', ['öööööö'], [tooLong(12, 'ööööö\uFFFD')]],
	[
		'refuses a line that is not UTF-8',
		[Uint8Array.of(0x61, 0xff, 0x0a), 'b\n'],
		[{start: 'a\uFFFD', problem: 'is not UTF-8'}, 'b'],
	],
	['removes byte order marks', ['\uFEFFone\n', '\uFEFFtwo'], ['one', 'two']],
	['reads UTF-16 with a mark', [Buffer.from('\uFEFFa\r\nĊ😀', 'utf16le')], ['a', 'Ċ😀']],
	[
		'reads big-endian UTF-16 byte by byte',
		[...Buffer.from('\uFEFFa\r\nĊ😀', 'utf16le').swap16()].map(byte => Uint8Array.of(byte)),
		['a', 'Ċ😀'],
	],
	[
		'stops at half a character of UTF-16',
		['\uFEFFa\n', 'b\uD83D\n', 'c\n'].map(text => Buffer.from(text, 'utf16le')),
		['a', notUtf16],
	],
	['refuses UTF-16 that was cut', [Buffer.from('\uFEFFa\nbc', 'utf16le').subarray(0, -1)], ['a', notUtf16]],
	['refuses UTF-16 without a mark', [Buffer.from('a\nb', 'utf16le')], [zero, zero]],
])('%s', async (_what, chunks, lines) => {
	expect(await linesIn(chunks)).toEqual(
		lines.map((line, index) => ({number: index + 1, ...(typeof line === 'string' ? {text: line} : line)})),
	);
});
