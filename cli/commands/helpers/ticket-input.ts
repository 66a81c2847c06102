import {createInterface} from 'node:readline';
import {decodeTicket, type Ticket} from '../../../source/chat/directory/ticket.ts';
import {messageOf} from '../../../source/common/errors.ts';
import {limitTokenInput, maxTokenInputBytes} from '../../line-mode/input-lines.ts';
import {log} from '../../output.ts';

/**
 * Reads a ticket from standard input, because command-line arguments are visible to other users. Resolves with
 * undefined if the input is blank, and rejects with a UserError if it is something else.
 */
export async function readTicket(): Promise<Ticket | undefined> {
	const text = await (process.stdin.isTTY ? readPasted() : readPiped());
	return text.trim() === '' ? undefined : decodeTicket(text);
}

async function readPiped(): Promise<string> {
	let text = '';
	for await (const chunk of limitTokenInput(process.stdin, 'ticket')) {
		text += Buffer.from(chunk).toString();
		if (findProblem(text) === undefined) break;
	}

	return text;
}

/**
 * Reads until a ticket is complete, or until an empty line. The terminal is in raw mode, which shows nothing, and lifts
 * the limit on the length of a line: 1,024 bytes on macOS.
 */
async function readPasted(): Promise<string> {
	const terminal = createInterface({input: process.stdin, terminal: true, historySize: 0});
	// In raw mode, Ctrl+C arrives as a key.
	terminal.on('SIGINT', () => process.emit('SIGINT'));
	log('paste the ticket, which is not shown, then press Enter:');
	let text = '';
	try {
		for await (const line of terminal) {
			const isFirst = text === '';
			text = (text.length > maxTokenInputBytes ? '' : text) + line;
			const problem = findProblem(text);
			if (problem === undefined || line === '') break;
			// The rest of a wrapped ticket must not be left to the shell, which would save it in its history.
			if (isFirst) log(`${problem}; if no more of it follows, paste it again, or press Ctrl+C`);
		}
	} finally {
		terminal.close();
	}

	return text;
}

function findProblem(text: string): string | undefined {
	try {
		decodeTicket(text);
		return undefined;
	} catch (error) {
		return messageOf(error);
	}
}
