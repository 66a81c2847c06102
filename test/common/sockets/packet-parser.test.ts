import {describe, expect, test} from '@jest/globals';
import {Server} from 'socket.io';
import {parser} from '../../../source/common/sockets/packet-parser.ts';

function decode(text: unknown): unknown[] {
	const packets: unknown[] = [];
	new parser.Decoder().on('decoded', packet => packets.push(packet)).add(text as string);
	return packets;
}

describe('the packet parser', () => {
	test.each([{type: 0}, {type: 0, data: {sid: 'a'}}, {type: 1}, {type: 2, data: ['submit', [[1, 'é"\n']]]}])(
		'writes %j as the library does, and reads it',
		fields => {
			const packet = {...fields, nsp: '/'};
			const texts = new parser.Encoder().encode(packet);
			expect(texts).toEqual(new Server().encoder.encode(packet));
			expect(decode(texts[0])).toEqual([packet]);
		},
	);

	test.each([
		...['', 'x', '0null', '0[]', '0/other,', '1{}', '2', '2[', '2[]', '2{}', '2[{}]'],
		...['2["disconnect"]', '2/other,["hash"]', '31[]', '4{}', '51-["a",{"_placeholder":true,"num":0}]'],
		Buffer.from('2["a"]'),
	])('refuses %j', text => {
		expect(() => decode(text)).toThrow();
	});

	test('refuses an event with enough arguments to overflow the stack', () => {
		expect(() => decode(`2["challenge"${',0'.repeat(300_000)}]`)).toThrow('invalid packet');
	});
});
