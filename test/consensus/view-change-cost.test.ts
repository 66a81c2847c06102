import {expect, test} from '@jest/globals';
import type {ReplicaId, Slot} from '../../source/consensus/index.ts';
import {accept, accepted, CoreHarness, prepare, request, value} from './core-harness.ts';

/** Counts the map operations, and the iteration steps over maps, sets and arrays, while `run` runs. */
function stepsOf(run: () => void): number {
	let steps = 0;
	const undo: (() => void)[] = [];
	const count = <Name extends string>(owner: Record<Name, (...args: never[]) => unknown>, name: Name) => {
		const original = owner[name];
		owner[name] = function (this: unknown, ...args: never[]) {
			steps++;
			return original.apply(this, args);
		};
		undo.push(() => {
			owner[name] = original;
		});
	};
	for (const name of ['get', 'has', 'set', 'delete'] as const) count(Map.prototype, name);
	for (const iterator of [new Map().entries(), new Set().values(), [][Symbol.iterator]()])
		count(Object.getPrototypeOf(iterator), 'next');
	try {
		run();
	} finally {
		for (const restore of undo) restore();
	}

	return steps;
}

const open: Slot = 3;

/** Creates a replica that has delivered `decided` slots of the first view, and accepted `open` more. */
function createReplica(id: ReplicaId, decided: Slot): CoreHarness {
	const core = new CoreHarness(id, {windowSlots: 8, backlogBytes: 1e9});
	for (let slot = 1; slot <= decided + open; slot++) {
		core.receive(0, accept(0, slot, value(request(slot))));
		if (slot <= decided) core.receive(0, accepted(0, slot));
	}

	core.takeOutput();
	expect(core.replica.learner.deliveredSlot).toBe(decided);
	return core;
}

/** Counts the steps that an acceptor takes to answer a candidate that has the same decided slots. */
const stepsOfAcceptor = (decided: Slot) => {
	const core = createReplica(2, decided);
	const steps = stepsOf(() => core.campaign(1).receive(1, prepare(1, decided + 1)));
	const [promise] = core.takeMessages('promise');
	expect(promise?.accepted.map(({slot}) => slot)).toEqual([decided + 1, decided + 2, decided + 3]);
	return steps;
};

/** Counts the steps that a candidate takes to win the election and re-propose the undecided slots. */
const stepsOfCandidate = (decided: Slot) => {
	const core = createReplica(1, decided);
	const steps = stepsOf(() => core.lead(1));
	expect(core.replica.status().role).toBe('leader');
	expect(core.takeMessages('accept').map(({slot}) => slot)).toEqual([decided + 1, decided + 2, decided + 3]);
	return steps;
};

// No snapshot is taken, so the whole log stays in RAM.
test.each([
	['an acceptor', stepsOfAcceptor],
	['a candidate', stepsOfCandidate],
])(
	'the cost of a view change for %s depends on the undecided slots, not on the length of the log',
	(_role, countSteps) => {
		const steps = countSteps(1000);
		expect(steps).toBeGreaterThan(open);
		expect(countSteps(30_000)).toBe(steps);
	},
);
