import {describe, expect, test} from '@jest/globals';
import * as ws from 'ws';
import {checkWsInternals} from '../../../../../source/chat/server/endpoint/sockets/packet-limits.ts';

const installed = ws as unknown as NonNullable<Parameters<typeof checkWsInternals>[0]>;

describe('checkWsInternals', () => {
	test('accepts the installed version of ws', () => {
		expect(() => checkWsInternals()).not.toThrow();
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
		expect(() => checkWsInternals({...installed, ...changes})).toThrow(
			'the installed version of the package ws',
		);
	});
});
