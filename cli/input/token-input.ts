/**
 * Reads invitations and tickets from standard input, because command-line arguments are visible to other
 * users.
 */
import {createInterface} from 'node:readline';
import {AmbiguousTokenError, type TokenKind} from '../../source/chat/model/text/pasted-token.ts';
import {messageOf, UsageError} from '../../source/common/errors.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import {log} from '../output.ts';

/** A ticket holds a whole cluster.json, which may have a mebibyte. */
const inputLimits: Readonly<Record<TokenKind, number>> = {invitation: 65_536, ticket: 2_097_152};
/** How long to wait for the rest of a text whose writer keeps the input open, as a terminal or ssh does. */
const pauseMs = 200;

/**
 * Resolves with the text around a token, or with all the input if `decode` finds none in it. Rejects with a
 * UserError if that is too long.
 */
export const readTokenText = (kind: TokenKind, decode: (text: string) => unknown): Promise<string> =>
	(process.stdin.isTTY ? readPasted : readPiped)(kind, text => {
		try {
			decode(text);
			return undefined;
		} catch (error) {
			return error instanceof AmbiguousTokenError ? undefined : messageOf(error);
		}
	});

/** Returns why a text needs more input, or undefined if it needs none. */
type FindProblem = (text: string) => string | undefined;

async function readPiped(kind: TokenKind, findProblem: FindProblem): Promise<string> {
	const maxInputBytes = inputLimits[kind];
	const chunks: Buffer[] = [];
	let bytes = 0;
	const text = () => decodeText(Buffer.concat(chunks).subarray(0, maxInputBytes));
	const {promise, resolve, reject} = Promise.withResolvers<void>();
	let pause: NodeJS.Timeout | undefined;
	process.stdin.on('end', resolve).on('error', reject);
	process.stdin.on('data', (chunk: Buffer) => {
		chunks.push(chunk);
		bytes += chunk.length;
		if (pause === undefined && findProblem(text()) === undefined) pause = setTimeout(resolve, pauseMs);
		if (bytes > maxInputBytes) resolve();
	});
	await promise.finally(() => {
		clearTimeout(pause);
		process.stdin.destroy();
	});
	if (bytes > maxInputBytes && findProblem(text()) !== undefined)
		throw new UsageError(`the first ${maxInputBytes} bytes of the input hold no ${kind}`, {
			advice: `give only the line of the ${kind}`,
		});
	return text();
}

/**
 * Reads until a paste has brought a whole token; an empty line by itself declines to give a ticket. No part
 * of a paste is left to the shell, which would run it. Raw mode hides a ticket, and lifts the limit on the
 * length of a line: 1,024 bytes on macOS.
 */
async function readPasted(kind: TokenKind, findProblem: FindProblem): Promise<string> {
	const maxInputBytes = inputLimits[kind];
	const isTicket = kind === 'ticket';
	const output = !isTicket && process.stderr.isTTY ? process.stderr : undefined;
	const terminal = createInterface({
		input: process.stdin,
		output,
		prompt: '',
		terminal: true,
		historySize: 0,
	});
	// In raw mode, Ctrl+C arrives as a key.
	terminal.on('SIGINT', () => process.emit('SIGINT')).on('SIGCONT', () => terminal.resume());
	log(`paste the ${kind}${isTicket ? ', which is not shown' : ''}, then press Enter:`);
	let text = '';
	/** The lines since the last pause; undefined if there are none. */
	let paste: string | undefined;
	const pause = setTimeout(() => {
		if (paste === undefined || terminal.line !== '') return;
		const problem = findProblem(text);
		if (problem === undefined || (isTicket && paste === '')) terminal.close();
		else if (paste === text) log(`${problem}; if no more of it follows, paste it again, or press Ctrl+C`);
		paste = undefined;
	}, pauseMs);
	process.stdin.on('data', () => pause.refresh());
	for await (const line of terminal) {
		text = (text.length > maxInputBytes ? '' : text) + line;
		paste = ((paste?.length ?? 0) > maxInputBytes ? '' : (paste ?? '')) + line;
	}

	clearTimeout(pause);
	return text;
}
