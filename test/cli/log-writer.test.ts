import {execFile, execFileSync} from 'node:child_process';
import {closeSync, constants, openSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {promisify} from 'node:util';
import {describe, expect, jest, test} from '@jest/globals';
import {LogWriter} from '../../cli/log-writer.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {waitTimeoutMs} from '../support/wait.ts';

/** Each line is too long for an atomic write to a pipe. */
const lines = Array.from({length: 500}, (_, index) => `${index} ${'é'.repeat(3000)}`);

/** Writes `lines` and a last one into a pipe that nobody reads until `read` is called. */
function overfillPipe() {
	const cwd = temporaryDirectory();
	execFileSync('mkfifo', ['pipe'], {cwd});
	const descriptor = openSync(join(cwd, 'pipe'), constants.O_RDWR | constants.O_NONBLOCK);
	onCleanup(() => closeSync(descriptor));
	const writer = new LogWriter(descriptor, count => `dropped ${count}`);
	for (const line of [...lines, 'last']) writer.write(line);
	const read = async () => {
		await promisify(execFile)('sh', ['-c', "sed '/^last$/q' pipe > read"], {cwd});
		return readFileSync(join(cwd, 'read'), 'utf8').trimEnd().split('\n');
	};
	return {writer, read};
}

describe('LogWriter', () => {
	test('keeps the newest lines for a stalled reader, and counts the dropped ones', async () => {
		const received = await overfillPipe().read();
		const gap = received.findIndex(line => line.startsWith('dropped'));
		const dropped = lines.length - (received.length - 2);
		expect(dropped).toBeGreaterThan(lines.length / 2);
		expect(received).toEqual([...lines.toSpliced(gap, dropped, `dropped ${dropped}`), 'last']);
	});

	test('flushes the last lines without the event loop, and gives up if nobody reads', async () => {
		jest.useFakeTimers({doNotFake: ['performance']});
		const {writer, read} = overfillPipe();
		jest.useRealTimers();
		writer.flush(50);
		const reading = read();
		writer.flush(waitTimeoutMs);
		expect((await reading).at(-1)).toBe('last');
	});

	test('does not throw if its descriptor cannot be written', () => {
		const descriptor = openSync('/dev/null', 'r');
		onCleanup(() => closeSync(descriptor));
		expect(() => new LogWriter(descriptor, String).write('line')).not.toThrow();
	});
});
