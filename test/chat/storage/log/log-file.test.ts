import {expect, test} from '@jest/globals';
import {LogWalk} from '../../../../source/chat/model/state/log-walk.ts';
import {walkFile} from '../../../../source/chat/storage/log/log-file.ts';
import {logStart, type ReadableFile} from '../../../../source/replication/index.ts';
import {textOfBytes} from '../../../support/text-of-bytes.ts';

test('walkFile copies a very long line a few times, not once for every chunk', async () => {
	const lines = [
		`{"position":0,"slot":1,"state":"${textOfBytes(8_000_000)}"}\n`,
		'{"position":0,"slot":2,"noOp":true}\n',
	];
	const content = Buffer.from(lines.join(''));
	let reads = 0;
	const file: ReadableFile = {
		async read(buffer, offset, length, position) {
			reads++;
			return {bytesRead: content.copy(buffer, offset, position, position + length)};
		},
	};
	const lengths: number[] = [];
	for await (const slots of walkFile(new LogWalk(logStart), file, content.length))
		lengths.push(...slots.map(slot => slot.lines.length));
	expect(lengths).toEqual(lines.map(line => Buffer.byteLength(line)));
	expect(reads).toBeLessThan(10);
});
