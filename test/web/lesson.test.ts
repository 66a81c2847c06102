import {describe, expect, test} from '@jest/globals';
import {Random} from '../../source/simulation/random.ts';
import {plainTextOf} from '../../web/diagram/trace.ts';
import {challenges, replayWithRules} from '../../web/lesson/challenges.ts';
import {catchUp, type Move, phase2, propose, restart} from '../../web/lesson/moves.ts';
import {Sandbox, type Tampering} from '../../web/lesson/sandbox.ts';
import {chapters} from '../../web/lesson/story.ts';

const solvable = challenges.slice(0, 5);
const valuesOf = ({verdicts}: Sandbox) => [...new Set(verdicts.map(({value}) => value))].sort();
const notesOf = ({trace}: Sandbox) =>
	trace.rows.flatMap(row =>
		row.type === 'note' ? `r${row.replica} ${plainTextOf(row.text).replaceAll('\u00a0', ' ')}` : [],
	);

describe('the story', () => {
	const claims: Readonly<Record<string, readonly string[]>> = {
		'one-machine': ['r0 decided A', 'r0 crashes'],
		majorities: ['r0 decided A · 2 of 3', 'r1 decided A', 'r2 decided A'],
		promises: ['r2 promised 1', 'r2 refused: promised 1', 'r1 decided B · 2 of 3'],
		'taking-over': ['r0 decided A · 2 of 3', 'r1 takes over A', 'r1 decided A · 2 of 3'],
		'highest-view': [
			'r1 decided B · 2 of 3',
			'r2 itself reports B from view 1',
			'r2 takes over B',
			'r0 accepted B',
			'r2 decided B · 2 of 3',
		],
		disk: ['r2 restarts', 'r2 refused: promised 1', 'r1 decided B · 2 of 3', 'r2 restarts'],
		holes: ['r0 decided B in slot 2 · 2 of 3', 'r1 nobody reports slot 1', 'r0 decided no-op in slot 1'],
	};

	test.each(chapters)('chapter $name plays out as its text says', ({name, cluster, steps}) => {
		const sandbox = new Sandbox(
			cluster,
			steps.flatMap(({moves}) => moves),
		);
		const notes = notesOf(sandbox);
		expect(notes.filter(note => claims[name]!.includes(note))).toEqual(claims[name]);
		expect(notes.filter(note => /never sent|cannot|forgot|stops/.test(note))).toEqual([]);
		expect(sandbox.inFlight).toEqual([]);
		expect(sandbox.conflict).toBeUndefined();
	});
});

describe('the challenges', () => {
	test.each(solvable)(
		'$title: the solution decides two values, but only one with the rule on',
		({tampering, solution}) => {
			expect(valuesOf(new Sandbox({tampering}, solution))).toEqual(['A', 'B']);
			expect(valuesOf(replayWithRules(solution).sandbox)).toHaveLength(1);
		},
	);

	test('a failed assertion of the core stops only its replica', () => {
		const {tampering, solution} = challenges[2]!;
		const compared = new Sandbox({tampering}, [...solution, catchUp(0, 1)]);
		expect([...compared.failures]).toEqual([[1, expect.stringContaining('agreement')]]);
		const recovered = new Sandbox({tampering}, [propose(0, 'A'), ...phase2(0, 2), restart(0)]);
		expect(recovered.ids.map(id => recovered.isDown(id))).toEqual([true, false, false]);
	});

	test.each(challenges)(
		'$title: a bounded search wins if and only if there is a solution',
		({tampering, solution}) => {
			expect(searchForConflict(tampering) !== undefined).toBe(solution.length > 0);
		},
		120_000,
	);

	test.each(challenges)(
		'$title: random moves never throw, and never win with every rule on',
		({tampering}) => {
			for (let seed = 0; seed < 100; seed++) {
				const random = new Random(seed);
				const sandbox = new Sandbox({tampering});
				const moves: Move[] = [];
				for (
					let offered = sandbox.offeredMoves;
					offered.length > 0 && moves.length < 60;
					offered = sandbox.offeredMoves
				) {
					// Favour moves that make progress. Uniformly random ones would mostly start elections and rarely
					// decide.
					const progress = offered.filter(({type}) => type === 'deliver' || type === 'propose');
					const choices = progress.length > 0 && random.next() < 0.75 ? progress : offered;
					moves.push(choices[Math.floor(random.next() * choices.length)]!);
					sandbox.play(moves.at(-1)!);
				}

				const replayed = replayWithRules(moves).sandbox;
				expect([seed, replayed.conflict, replayed.failures.size]).toEqual([seed, undefined, 0]);
			}
		},
	);
});

/**
 * Searches the offered moves breadth first for two different decisions. The bounds are eight moves, views up
 * to 2, two proposals and one restart. Each reply is delivered right after its request and does not count as
 * a move. Drops are left out, because never delivering a message has the same effect.
 */
function searchForConflict(tampering: Tampering): readonly Move[] | undefined {
	const seen = new Set<string>();
	const maxDepth = 8;
	const queue = [{path: [] as readonly Move[], depth: 1}];
	for (const {path, depth} of queue) {
		const current = new Sandbox({tampering}, path);
		for (const move of current.offeredMoves.filter(each => isWithinBounds(current, path, each))) {
			const moves = [...path, move];
			const sandbox = new Sandbox({tampering}, moves);
			const reply = sandbox.offeredMoves.find(
				each => each.type === 'deliver' && ['promise', 'accepted'].includes(each.kind),
			);
			if (reply) {
				moves.push(reply);
				sandbox.play(reply);
			}

			if (sandbox.conflict) return moves;
			const key = JSON.stringify([
				sandbox.ids.map(id => [
					sandbox.core(id).view,
					sandbox.core(id).proposer.phase,
					sandbox.accepted(id, 1),
					sandbox.decided(id, 1),
				]),
				sandbox.inFlight.map(({to, message}) => JSON.stringify([to, message])).sort(),
				valuesOf(sandbox),
				[countOf(moves, 'propose'), countOf(moves, 'restart')],
			]);
			if (!seen.has(key) && depth < maxDepth) queue.push({path: moves, depth: depth + 1});
			seen.add(key);
		}
	}

	return undefined;
}

const countOf = (moves: readonly Move[], type: Move['type']): number =>
	moves.filter(move => move.type === type).length;

function isWithinBounds(sandbox: Sandbox, path: readonly Move[], move: Move): boolean {
	switch (move.type) {
		case 'elect':
			return sandbox.nextViewOf(move.replica) <= 2;
		case 'propose':
			return countOf(path, 'propose') < 2;
		case 'restart':
			return countOf(path, 'restart') < 1;
		default:
			return move.type === 'deliver';
	}
}
