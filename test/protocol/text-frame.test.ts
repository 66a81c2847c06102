import {expect, test} from '@jest/globals';
import * as ws from 'ws';
import {textFrame} from '../../source/protocol/text-frame.ts';

const {Sender} = ws as unknown as {Sender: {frame(data: Buffer, options: object): readonly Buffer[]}};

test.each([0, 1, 125, 126, 65_535, 65_536])('frames a text of %i bytes as the library does', length => {
	const text = 'é'.repeat(length % 2 === 0 ? length / 2 : (length - 1) / 2) + 'x'.repeat(length % 2);
	for (const sender of ['client', 'server'] as const) {
		const masking = {mask: sender === 'client', generateMask: (mask: Buffer) => mask.fill(0)};
		const options = {fin: true, rsv1: false, opcode: 1, readOnly: true, ...masking};
		expect(textFrame(text, sender).equals(Buffer.concat(Sender.frame(Buffer.from(text), options)))).toBe(
			true,
		);
	}
});
