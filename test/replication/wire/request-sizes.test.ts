import {expect, test} from '@jest/globals';
import {requestFunctions} from '../../../source/chat/model/state/requests.ts';
import {sizeOfChange} from '../../../source/node/requests.ts';

const message = {type: 'message', client: 'c', session: 1, sequence: 1, nick: 'zoë'} as const;

test.each<[string, (text: string) => number]>([
	['a chat message', text => requestFunctions.sizeOf({...message, text})],
	['a command', sizeOfChange],
	['a command with an id', command => sizeOfChange({command, id: '1'})],
])('the size of %s, by which batches and pages are cut, counts bytes', (_, sizeOf) => {
	expect(sizeOf('文'.repeat(1000)) - sizeOf('')).toBe(3000);
});
