import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import {maxTextBytes} from '../../source/chat/model/protocol/limits.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {startsPrivately} from '../../source/screen/update/doubts.ts';
import type {Context} from '../cluster/context.ts';
import {log} from '../output.ts';
import {ConnectionLog} from './connection-log.ts';
import {readLines} from './input-lines.ts';
import {printMessages, withoutGroups} from './plain-lines.ts';
import {ScriptClient} from './script-client.ts';

/** Sends each line of standard input to #main, and prints the chat. Resolves like `ScriptClient.run`. */
export function runPipe(context: Context, credentials: Credentials): Promise<number> {
	const connectionLog = new ConnectionLog(context);
	const script: ScriptClient = new ScriptClient(context, {
		credentials,
		onConnectionStatus: status => connectionLog.onStatus(status),
		print: messages => printMessages(withoutGroups(messages), script.connection.client.store),
	});
	return script.run(() => sendLines(script)).finally(() => connectionLog.close());
}

async function sendLines(script: ScriptClient): Promise<number> {
	let code: number = exitCodes.success;
	const fail = (number: number, reason: string) => {
		log(`line ${number}: ${reason}`);
		code = exitCodes.failure;
	};
	for await (const line of readLines(process.stdin, maxTextBytes)) {
		// A person may be typing, as through ssh without -t, and would take the following lines for private too.
		if (startsPrivately('text' in line ? line.text : line.start)) {
			log(
				`line ${line.number}: looks private, so neither it nor the rest was sent; commands need a terminal (ssh -t), and --json sends any text`,
			);
			return exitCodes.usage;
		}

		if ('problem' in line) fail(line.number, `${line.problem}; it was not sent`);
		else if (line.text.trim() !== '') {
			const result = await script.send({text: line.text});
			if (result.status === 'ok') continue;
			const isExiting = result.code === 'closed';
			fail(line.number, isExiting ? `${result.reason}; no later line was sent` : result.reason);
			if (isExiting) break;
		}
	}

	return code;
}
