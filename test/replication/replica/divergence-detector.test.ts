import {describe, expect, test} from '@jest/globals';
import type {ReplicaId, Slot} from '../../../source/consensus/index.ts';
import {
	type Divergence,
	DivergenceDetector,
} from '../../../source/replication/replica/divergence-detector.ts';

const hash = (letter: string) => letter.repeat(64);

/** Creates a detector whose own log has the hash `a` at slots 10 to 20. */
function createDetector(voters: number, storageIdOf = (peer: ReplicaId) => `storage ${peer}`) {
	const divergences: Divergence[] = [];
	const logged: string[] = [];
	const machine = {
		appliedSlot: 20,
		hashAt: (slot: Slot) => (slot >= 10 && slot <= 20 ? hash('a') : undefined),
	};
	const detector = new DivergenceDetector({
		voters: () => Array.from({length: voters}, (_, id) => ({id, storageId: `storage ${id}`})),
		storageIdOf,
		machine,
		onDivergence: divergence => divergences.push(divergence),
		log: text => logged.push(text),
	});
	const receive = (from: ReplicaId, slot: Slot, letter: string) =>
		detector.onHash(from, {type: 'logHash', slot, hash: hash(letter)});
	return {detector, machine, receive, divergences, logged};
}

describe('DivergenceDetector', () => {
	test('logs a difference once, and reports a divergence from a majority', () => {
		const {receive, divergences, logged} = createDetector(3);
		receive(1, 10, 'b');
		receive(1, 15, 'b');
		expect(logged).toEqual([
			'the log up to slot 10 differs from that of r1: one of the two runs different code or is damaged',
		]);
		expect(divergences).toEqual([]);
		receive(2, 12, 'c');
		expect(divergences).toEqual([{slot: 12, against: [1, 2], isTie: false}]);
	});

	test('reports a tie if half of the voters differ', () => {
		const {receive, divergences} = createDetector(4);
		for (const peer of [1, 2]) receive(peer, 10, 'b');
		expect(divergences).toEqual([{slot: 10, against: [1, 2], isTie: true}]);
	});

	test.each([
		['replicas without a vote', createDetector(3), [1, 3, 4, 5]],
		["a voter's new storage", createDetector(3, peer => (peer === 2 ? 'new' : `storage ${peer}`)), [1, 2]],
		['anyone before the log names its voters', createDetector(0), [1, 2]],
	])('does not count %s', (_name, {receive, divergences}, peers) => {
		for (const peer of peers) receive(peer, 10, 'b');
		expect(divergences).toEqual([]);
	});

	test('ignores slots whose hash it lacks, and replicas whose logs have since matched', () => {
		const {receive, divergences, logged} = createDetector(3);
		receive(1, 9, 'b');
		receive(1, 21, 'b');
		expect(logged).toEqual([]);
		receive(1, 10, 'b');
		receive(1, 11, 'a');
		receive(2, 11, 'b');
		expect(divergences).toEqual([]);
	});

	test('reports the hash of a slot that its peers have already reached', () => {
		const {detector, machine} = createDetector(3);
		expect(detector.report()).toEqual([]);
		machine.appliedSlot = 30;
		expect(detector.report()).toEqual([{type: 'logHash', slot: 20, hash: hash('a')}]);
		expect(detector.hasReportedAll).toBe(false);
		detector.report();
		expect(detector.hasReportedAll).toBe(true);
	});

	test("reports its hash again when a peer's log differs", () => {
		const {detector, receive} = createDetector(3);
		detector.report();
		detector.report();
		expect(detector.hasReportedAll).toBe(true);
		receive(1, 20, 'b');
		expect(detector.hasReportedAll).toBe(false);
		expect(detector.report()).toEqual([{type: 'logHash', slot: 20, hash: hash('a')}]);
		// A second mismatch from the same peer triggers no further report.
		receive(1, 20, 'b');
		expect(detector.hasReportedAll).toBe(true);
	});
});
