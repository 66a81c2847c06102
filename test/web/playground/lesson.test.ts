import {describe, expect, test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {plainTextOf} from '../../../web/playground/diagram/trace.ts';
import {
	type Challenge,
	challenges,
	describeKnowledge,
	isWon,
	maxMoves,
	offeredMoves,
	replayWithRules,
} from '../../../web/playground/lesson/challenges.ts';
import {
	catchUp,
	deliver,
	elect,
	type Move,
	phase1,
	phase2,
	propose,
	restart,
} from '../../../web/playground/lesson/moves.ts';
import {decodeRun, encodeRun} from '../../../web/playground/lesson/run-address.ts';
import {Sandbox, type Tampering} from '../../../web/playground/lesson/sandbox.ts';
import {chapters} from '../../../web/playground/lesson/story.ts';

const play = ({tampering}: Challenge, moves: readonly Move[]) => new Sandbox({tampering}, moves);
const valuesOf = (entries: ReadonlyArray<{readonly value: string}>) =>
	[...new Set(entries.map(({value}) => value))].sort();
/** The notes and choices of a trace, as text. */
const notesOf = ({trace}: Sandbox) =>
	trace.rows.flatMap(row =>
		'text' in row
			? `${row.type === 'note' ? `r${row.replica} ` : ''}${plainTextOf(row.text).replaceAll('\u00a0', ' ')}`
			: [],
	);

describe('the story', () => {
	/** For each step, the events that its text relies on. They include every choice and everything learned. */
	const claims: Readonly<Record<string, ReadonlyArray<readonly string[]>>> = {
		'one-machine': [['r0 puts A first'], ['r0 crashes']],
		majorities: [
			['r0 proposes A · 1 of 3'],
			['A is chosen: r0 and r2 accepted it in view 0'],
			['r0 learned A · 2 of 3'],
			['r1 learned A', 'r2 learned A'],
		],
		promises: [
			[],
			['r1 starts view 1'],
			['r2 promised 1'],
			['r2 refused: promised 1'],
			['B is chosen: r1 and r2 accepted it in view 1', 'r1 learned B · 2 of 3'],
		],
		'taking-over': [
			['A is chosen: r0 and r2 accepted it in view 0', 'r0 crashes'],
			[],
			['r1 takes over A'],
			['A is chosen: r1 and r2 accepted it in view 1', 'r1 learned A · 2 of 3'],
		],
		'highest-view': [
			[],
			[],
			['B is chosen: r1 and r2 accepted it in view 1', 'r1 learned B · 2 of 3'],
			['r2 itself reports B from view 1', 'r2 takes over B'],
			['B is chosen: r0 and r2 accepted it in view 2', 'r2 learned B · 2 of 3'],
		],
		disk: [
			[],
			['r2 restarts'],
			['r2 refused: promised 1'],
			['B is chosen: r1 and r2 accepted it in view 1', 'r1 learned B · 2 of 3', 'r2 restarts'],
		],
		holes: [
			[],
			['B is chosen for slot 2: r0 and r2 accepted it in view 0', 'r0 learned B in slot 2 · 2 of 3'],
			['r1 nobody reports slot 1', 'r1 takes over B in slot 2'],
			[
				'no-op is chosen for slot 1: r1 and r2 accepted it in view 1',
				'r1 learned no-op in slot 1 · 2 of 3',
				'B is chosen for slot 2: r1 and r2 accepted it in view 1',
				'r1 learned B in slot 2 · 2 of 3',
			],
			['r0 learned no-op in slot 1', 'r0 learned B in slot 2'],
		],
		progress: [
			['r1 crashes', 'r2 crashes'],
			['r1 starts view 1', 'r1 proposes B · 1 of 3'],
			['r0 starts view 3', 'r0 takes over A', 'r2 refused: promised 3'],
			['r1 starts view 4', 'r2 refused: promised 4'],
			['B is chosen: r1 and r2 accepted it in view 4'],
			['r2 starts view 5', 'B is chosen: r0 and r2 accepted it in view 5', 'r2 learned B · 2 of 3'],
			['r0 learned B'],
		],
	};

	test.each(chapters)('chapter $name plays out as its text says', ({name, cluster, steps}) => {
		const sandbox = new Sandbox(cluster);
		const events = steps.map(({moves}, step) => {
			const before = notesOf(sandbox).length;
			for (const move of moves) sandbox.play(move);
			return notesOf(sandbox)
				.slice(before)
				.filter(note => /chosen|learned/.test(note) || claims[name]![step]!.includes(note));
		});
		expect(events).toEqual(claims[name]);
		expect(notesOf(sandbox).filter(note => /never sent|cannot|forgot|stops/.test(note))).toEqual([]);
		expect(sandbox.inFlight).toEqual([]);
		expect(sandbox.isBroken).toBe(false);
	});
});

describe('a chosen value', () => {
	test('needs its votes in one view', () => {
		// r0 accepts A in view 0, and r1 takes it over in view 1.
		const sandbox = new Sandbox({}, [propose(0, 'A'), elect(1), ...phase1(1, 0)]);
		expect([0, 1].map(id => sandbox.accepted(id, 1)?.value)).toEqual(['A', 'A']);
		expect(describeKnowledge(sandbox)).toBe('Nothing is chosen.');
	});

	test('counts a vote that was forgotten before the majority was complete', () => {
		const sandbox = play(challenges[2]!, [propose(0, 'A'), restart(0), deliver('accept', 0, 2)]);
		expect(sandbox.accepted(0, 1)).toBeUndefined();
		expect(describeKnowledge(sandbox)).toBe('{A} was chosen in view 0, but no replica knows.');
	});

	test('does not count a forged vote', () => {
		const sandbox = play(challenges[0]!, [propose(0, 'A')]);
		expect(describeKnowledge(sandbox)).toBe('{A} is not chosen, yet r0 learned it.');
	});

	test('is marked once for each view, and is known to those who have learned it', () => {
		const sandbox = new Sandbox({}, [propose(0, 'A'), ...phase2(0, 2), ...phase2(0, 1), catchUp(0, 2)]);
		expect(sandbox.choices.all).toEqual([{slot: 1, view: 0, value: 'A', acceptors: [0, 2]}]);
		expect(describeKnowledge(sandbox)).toBe('{A} was chosen in view 0, and r0 and r2 learned it.');
	});
});

describe('the challenges', () => {
	test.each(challenges)(
		'$title: the last move of the solution wins, and the replay chooses one value',
		each => {
			expect(isWon(each, play(each, each.solution.slice(0, -1)))).toBe(false);
			expect(isWon(each, play(each, each.solution))).toBe(true);
			expect(valuesOf(replayWithRules(each.solution).sandbox.choices.all)).toHaveLength(1);
		},
	);

	/** Each instruction of each hint, with the moves that it asks for, as in the address of a run. */
	const instructions: ReadonlyArray<Readonly<Record<string, string>>> = [
		{
			'Let r0 propose': 'p0',
			'let r1 start a view': 'e1',
			'deliver its prepare to r2': 'd1a12',
			'the promise that comes back': 'd1b21',
			'let r1 propose': 'p1',
		},
		{
			'Let r2 accept a value from r0': 'p0-d2a02',
			'make r1 the leader with a promise from r2': 'e1-d1a12-d1b21',
			'let r2 accept a value from r1': 'p1-d2a12',
		},
		{
			'Let r2 accept a value from r0': 'p0-d2a02',
			'restart r2': 'r2',
			'make r1 the leader with a promise from r2': 'e1-d1a12-d1b21',
			'let r2 accept a value from r1': 'p1-d2a12',
		},
		{
			'Let r0 propose': 'p0',
			'make r1 the leader with a promise from r2': 'e1-d1a12-d1b21',
			'Restart r2': 'r2',
			'deliver the old accept to it': 'd2a02',
			'let r2 accept a value from r1': 'p1-d2a12',
		},
		{
			'Let r0 propose': 'p0',
			'Make r1 the leader with a promise from r2': 'e1-d1a12-d1b21',
			'let r2 accept a value from r1': 'p1-d2a12',
			'make r2 the leader with a promise from r0': 'e2-d1a20-d1b02',
			'let r0 accept what r2 takes over': 'd2a20',
		},
		{
			'Let r0 propose': 'p0',
			'Make r1 the leader with a promise from r2': 'e1-d1a12-d1b21',
			'let r1 propose': 'p1',
			'make r0 the leader with a promise from r2': 'e0-d1a02-d1b20',
			'r1 once more': 'e1-d1a12-d1b21',
		},
	];

	test.each(challenges)('$title: the hint wins when it is followed literally', each => {
		const steps = instructions[challenges.indexOf(each)]!;
		expect(each.hint).toMatch(new RegExp(`${Object.keys(steps).join('.*')}\\.$`));
		expect(isWon(each, play(each, decodeRun(each, Object.values(steps).join('-'))))).toBe(true);
	});

	test('two chosen values win, although no replica has learned either', () => {
		const sandbox = play(challenges[1]!, challenges[1]!.solution);
		expect([valuesOf(sandbox.choices.all), sandbox.verdicts, sandbox.isBroken]).toEqual([
			['A', 'B'],
			[],
			true,
		]);
	});

	test('a stall needs four views with a proposal, and nothing chosen', () => {
		const stall = challenges[5]!;
		const lead = (id: number) => [elect(id), ...phase1(id, 2)];
		const isStalledBy = (moves: readonly Move[]) => isWon(stall, play(stall, moves));
		const duel = [...lead(1), propose(1, 'B'), ...lead(0), ...lead(1)];
		expect(isStalledBy([propose(0, 'A'), ...duel])).toBe(true);
		expect(isStalledBy([propose(0, 'A'), deliver('accept', 0, 2), ...duel])).toBe(false);
		expect(isStalledBy([...lead(1), ...lead(0), ...lead(1), ...lead(0)])).toBe(false);
		expect(isStalledBy([propose(0, 'A'), elect(1), elect(2), elect(0), elect(1)])).toBe(false);
	});

	test('a failed assertion of the core stops only its replica', () => {
		const {tampering, solution} = challenges[2]!;
		const compared = new Sandbox({tampering}, [...solution, deliver('accepted', 2, 1), catchUp(0, 1)]);
		expect([...compared.failures]).toEqual([[1, expect.stringContaining('agreement')]]);
		const recovered = new Sandbox({tampering}, [propose(0, 'A'), ...phase2(0, 2), restart(0)]);
		expect(recovered.ids.map(id => recovered.isDown(id))).toEqual([true, false, false]);
	});

	test.each(challenges)(
		'$title: a bounded search breaks Paxos if and only if a rule is off',
		({tampering, goal}) => {
			expect(searchForConflict(tampering) !== undefined).toBe(goal === 'break');
		},
	);

	test.each(challenges)(
		'$title: random moves never throw, survive their address, and break nothing with every rule on',
		challenge => {
			for (let seed = 0; seed < 100; seed++) {
				const random = new Random(seed);
				const sandbox = play(challenge, []);
				const moves: Move[] = [];
				while (moves.length < 60) {
					const offered = offeredMoves(challenge, sandbox);
					if (offered.length === 0) break;
					// Favour moves that make progress. Uniformly random ones would mostly start elections and rarely
					// decide.
					const progress = offered.filter(({type}) => type === 'deliver' || type === 'propose');
					const choices = progress.length > 0 && random.next() < 0.75 ? progress : offered;
					moves.push(choices[Math.floor(random.next() * choices.length)]!);
					sandbox.play(moves.at(-1)!);
				}

				expect(decodeRun(challenge, encodeRun(moves))).toEqual(moves);
				const replayed = replayWithRules(moves).sandbox;
				expect([seed, replayed.isBroken, replayed.failures.size]).toEqual([seed, false, 0]);
			}
		},
	);
});

describe('the address of a run', () => {
	const challenge = challenges[0]!;

	test.each(challenges)('$title: reproduces the solution', each => {
		const moves = decodeRun(each, encodeRun(each.solution));
		expect(play(each, moves).trace.rows).toEqual(play(each, each.solution).trace.rows);
	});

	test('keeps its format, so that old links stay valid', () => {
		expect(isWon(challenge, play(challenge, decodeRun(challenge, 'p0-e1-d1a12v1-d1b21v1-p1')))).toBe(true);
	});

	test.each([
		['a proposal by a follower', 'p1', 1],
		['a message that was never sent', 'p0-d2b20v0', 2],
		['a message that is delivered twice', 'p0-d2a02v0-d2a02v0', 3],
		['an unknown replica', 'r7', 1],
		['a move that only the story makes', 'k0', 1],
		['an election after the win', 'p0-e1-d1a12v1-d1b21v1-p1-e2', 6],
		['an empty move', 'p0--e1', 2],
		['markup', '<img src=x>**{A}**', 1],
	])('rejects %s', (_, text, move) => {
		expect(() => decodeRun(challenge, text)).toThrow(
			new Error(`This link is damaged or forged: its move ${move} is not possible.`),
		);
	});

	test('holds the longest run that can be played, and no longer one', () => {
		const longest = encodeRun(Array.from({length: maxMoves}, () => restart(1)));
		expect(offeredMoves(challenge, play(challenge, decodeRun(challenge, longest)))).toEqual([]);
		expect(() => decodeRun(challenge, `${longest}-r1`)).toThrow('This link is too long');
	});
});

/**
 * Searches the offered moves breadth first for two values that are chosen or learned. The bounds are eight
 * moves, views up to 2, two proposals and one restart. Each reply is delivered right after its request and
 * does not count as a move. Drops are left out, because never delivering a message has the same effect.
 */
function searchForConflict(tampering: Tampering): readonly Move[] | undefined {
	const seen = new Set<string>();
	const maxDepth = 8;
	const queue = [{path: [] as readonly Move[], depth: 1}];
	for (const {path, depth} of queue) {
		const current = new Sandbox({tampering}, path);
		for (const move of current.possibleMoves.filter(each => isWithinBounds(current, path, each))) {
			const moves = [...path, move];
			const sandbox = new Sandbox({tampering}, moves);
			const reply = sandbox.possibleMoves.find(
				each => each.type === 'deliver' && ['promise', 'accepted'].includes(each.kind),
			);
			if (reply) {
				moves.push(reply);
				sandbox.play(reply);
			}

			if (sandbox.isBroken) return moves;
			const key = JSON.stringify([
				sandbox.ids.map(id => [
					sandbox.core(id).view,
					sandbox.core(id).proposer.phase,
					sandbox.accepted(id, 1),
					sandbox.learned(id, 1),
				]),
				sandbox.inFlight.map(({to, message}) => JSON.stringify([to, message])).sort(),
				valuesOf(sandbox.verdicts),
				valuesOf(sandbox.choices.all),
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
