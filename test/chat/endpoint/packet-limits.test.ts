import {describe, expect, test} from '@jest/globals';
import * as ws from 'ws';
import {checkPrivateMembers} from '../../../source/chat/endpoint/packet-limits.ts';

const installed = ws as unknown as NonNullable<Parameters<typeof checkPrivateMembers>[0]>;

describe('checkPrivateMembers', () => {
	test('accepts the installed version of ws', () => {
		expect(() => checkPrivateMembers()).not.toThrow();
	});

	class WithoutLimits {
		_write() {}
	}
	class WithoutWrite {
		_maxPayload = 1;
		_maxBufferedChunks = 2;
	}

	test.each([
		['the limits', {Receiver: WithoutLimits}],
		['the write method', {Receiver: WithoutWrite}],
		['the receiver', {WebSocket: class {}}],
	])('refuses a version that has renamed %s', (_, changes) => {
		expect(() => checkPrivateMembers({...installed, ...changes})).toThrow(
			'the installed version of the package ws',
		);
	});
});
