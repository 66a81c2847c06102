import {describe, expect, test} from '@jest/globals';
import type {Message, OutgoingMessage} from '../../../source/consensus/index.ts';
import {RetransmissionLimiter} from '../../../source/replication/peers/retransmission-limiter.ts';
import type {Probe} from '../../../source/replication/wire/messages.ts';

const valueWith = (length: number) => ({at: 1, requests: ['x'.repeat(length)]});
const accept = (slot: number, length = 10_000): Message<string> => ({
	type: 'accept',
	view: 0,
	slot,
	value: valueWith(length),
});
const repeat = (message: Message<string>): OutgoingMessage<string> => ({to: 'all', message, isRepeat: true});

/** Creates the limiter of replica 0, whose peers are 1 and 2. */
function createLimiter(replica = {now: 0, isBehind: false}) {
	const pings = new Map<number, Probe>();
	const limiter = new RetransmissionLimiter<string>({
		self: 0,
		commands: {keyOf: command => command, sizeOf: command => command.length},
		now: () => replica.now,
		isBehind: () => replica.isBehind,
		peers: () => [1, 2],
		send: (to, probe) => pings.set(to, probe),
	});
	return {
		receiversOf: (outgoing: OutgoingMessage<string>) => limiter.filter([outgoing]).map(({to}) => to),
		answer: (peer: number) => limiter.onProbe(peer, {...pings.get(peer)!, type: 'pong'}),
	};
}

describe('RetransmissionLimiter', () => {
	test('passes first copies, and small retransmissions', () => {
		const {receiversOf} = createLimiter();
		expect(receiversOf({to: 'all', message: accept(1)})).toEqual(['all']);
		expect(receiversOf(repeat(accept(2, 100)))).toEqual(['all']);
	});

	test('retransmits a large proposal once for each answered probe', () => {
		const {answer, receiversOf} = createLimiter();
		const again = () => receiversOf(repeat(accept(1)));
		expect([again(), again()]).toEqual([[0], [0]]);
		answer(2);
		expect([again(), again()]).toEqual([[0, 2], [0]]);
	});

	test('holds back small retransmissions once they add up, until the peer answers', () => {
		const {answer, receiversOf} = createLimiter();
		const again = () => receiversOf(repeat(accept(1, 900)));
		expect(Array.from({length: 5}, again).flat()).toEqual(['all', 'all', 'all', 'all', 0]);
		answer(2);
		expect([again(), again()]).toEqual([
			[0, 2],
			[0, 2],
		]);
	});

	test("retransmits a lagging replica's large command once promptly, and then rarely until it has caught up", () => {
		const replica = {now: 0, isBehind: true};
		const {answer, receiversOf} = createLimiter(replica);
		const isResent = (message: Message<string>) => {
			receiversOf(repeat(message));
			answer(2);
			return receiversOf(repeat(message)).some(to => to !== 0);
		};
		const twice = (message: Message<string>) => [isResent(message), isResent(message)];
		const request = (length: number): Message<string> => ({type: 'request', requests: ['x'.repeat(length)]});
		expect(twice(request(10_000))).toEqual([true, false]);
		expect([...twice(request(100)), ...twice(accept(1))]).not.toContain(false);
		replica.now = 30_000;
		expect(twice(request(10_000))).toEqual([true, false]);
		expect(twice(request(20_000))).toEqual([true, false]);
		replica.isBehind = false;
		expect(twice(request(20_000))).toEqual([true, true]);
	});

	test('waits for the vote after a slow probe', () => {
		const {answer, receiversOf} = createLimiter();
		const again = () => receiversOf(repeat(accept(1)));
		for (let count = 0; count < 10; count++) again();
		answer(2);
		expect(Array.from({length: 4}, again)).toEqual([[0], [0], [0], [0, 2]]);
	});

	test('treats a log page with a large value that was sent before as a retransmission', () => {
		const {answer, receiversOf} = createLimiter();
		const page = (to: number) =>
			receiversOf({
				to,
				message: {type: 'logEntries', fromSlot: 1, values: [valueWith(10_000)], deliveredSlot: 1},
			});
		expect([page(1), page(1), page(2)]).toEqual([[1], [], [2]]);
		answer(1);
		expect(page(1)).toEqual([1]);
	});

	test('does not apply the probe for one proposal to a later one', () => {
		const {answer, receiversOf} = createLimiter();
		receiversOf(repeat(accept(1)));
		answer(1);
		expect(receiversOf(repeat(accept(2)))).toEqual([0]);
	});

	test('treats a page of a promise that was sent before as a retransmission', () => {
		const {answer, receiversOf} = createLimiter();
		const promise = (view: number) =>
			receiversOf({
				to: 1,
				message: {
					type: 'promise',
					view,
					fromSlot: 1,
					untilSlot: null,
					accepted: [{view: 0, slot: 1, value: valueWith(10_000)}],
					unknownThrough: 0,
				},
			});
		expect([promise(1), promise(1)]).toEqual([[1], []]);
		answer(1);
		expect([promise(1), promise(4)]).toEqual([[1], [1]]);
	});
});
