import {type Challenge, maxMoves, offeredMoves} from './challenges.ts';
import type {MessageKind, Move} from './moves.ts';
import {Sandbox} from './sandbox.ts';

const phases: Readonly<Record<MessageKind, string>> = {
	prepare: '1a',
	promise: '1b',
	accept: '2a',
	accepted: '2b',
};
const letters: Readonly<Record<Move['type'], string>> = {
	propose: 'p',
	elect: 'e',
	crash: 'k',
	restart: 'r',
	catchUp: 'c',
	deliver: 'd',
	drop: 'x',
};

/** For example, `p0` lets r0 propose, and `d2a02v0` delivers its phase 2a message of view 0 to r2. */
function wordOf(move: Move): string {
	const letter = letters[move.type];
	if ('replica' in move) return `${letter}${move.replica}`;
	if (move.type === 'catchUp') return `${letter}${move.from}${move.to}`;
	const view = move.view === undefined ? '' : `v${move.view}`;
	return `${letter}${phases[move.kind]}${move.from}${move.to}${view}`;
}

/** Returns the part of a URL that stands for a run of a challenge. */
export const encodeRun = (moves: readonly Move[]): string => moves.map(wordOf).join('-');

/**
 * Decodes an untrusted run by playing it, so that it can contain only moves that the challenge offered at the
 * time. Otherwise throws an error whose message is meant for the reader, and never quotes `text`.
 */
export function decodeRun(challenge: Challenge, text: string): readonly Move[] {
	const words = text === '' ? [] : text.split('-', maxMoves + 1);
	if (words.length > maxMoves) throw new Error(`This link is too long: a run has at most ${maxMoves} moves.`);
	const sandbox = new Sandbox({tampering: challenge.tampering});
	return words.map((word, index) => {
		// A word without a view stands for the oldest such message.
		const move = offeredMoves(challenge, sandbox).find(
			each => wordOf(each) === word || wordOf(each).startsWith(`${word}v`),
		);
		if (!move) throw new Error(`This link is damaged or forged: its move ${index + 1} is not possible.`);
		sandbox.play(move);
		return move;
	});
}
