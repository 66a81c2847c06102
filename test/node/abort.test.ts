import {getEventListeners} from 'node:events';
import {describe, expect, jest, test} from '@jest/globals';
import {onAbort} from '../../source/node/abort.ts';

describe('onAbort', () => {
	test('listens to a signal only while a callback is waiting', () => {
		const controller = new AbortController();
		const {signal} = controller;
		const cancelFirst = onAbort(signal, () => {});
		const cancelSecond = onAbort(signal, () => {});
		cancelFirst();
		expect(getEventListeners(signal, 'abort')).toHaveLength(1);
		cancelSecond();
		expect(getEventListeners(signal, 'abort')).toHaveLength(0);

		const later = jest.fn();
		onAbort(signal, later);
		cancelSecond();
		onAbort(signal, () => {});
		expect(getEventListeners(signal, 'abort')).toHaveLength(1);
		controller.abort();
		expect(later).toHaveBeenCalledTimes(1);
	});
});
