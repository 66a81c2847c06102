import {expect, test} from '@jest/globals';
import {EventThrottle} from '../../../../source/chat/server/monitoring/event-throttle.ts';
import type {ProtocolEvent} from '../../../../source/consensus/index.ts';

const noOp = (slot: number, view = 1): ProtocolEvent => ({type: 'noOpProposed', view, slot});
const busy: ProtocolEvent = {type: 'queueFull', view: 1, pending: 9};

test('passes a small number of events through unchanged', () => {
	const events = [noOp(3), noOp(4), noOp(5), busy, noOp(6)];
	expect(new EventThrottle(() => 0).filter(events)).toEqual(events);
});

test('merges identical events for consecutive slots', () => {
	const many = Array.from({length: 1000}, (_, index) => noOp(index + 10));
	const reported = new EventThrottle(() => 0).filter([busy, ...many, noOp(1011), noOp(1012, 2)]);
	expect(reported).toEqual([busy, {...noOp(10), lastSlot: 1009}, noOp(1011), noOp(1012, 2)]);
});

test('reports at most 50 events of a type per second, and counts the rest', () => {
	let now = 0;
	const throttle = new EventThrottle(() => now);
	let reported = 0;
	for (; now < 999; now++) reported += throttle.filter([busy]).length;
	expect(reported).toBe(50);
	expect(throttle.filter([noOp(1)])).toEqual([noOp(1)]);
	now = 1000;
	expect(throttle.filter([busy])).toEqual([{...busy, suppressed: 949}]);
	expect(throttle.filter([busy])).toEqual([busy]);
	now = 5000;
	expect(throttle.filter([busy])).toEqual([busy]);
});
