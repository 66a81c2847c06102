import {expect} from '@jest/globals';
import type {TestProcess} from '../test-process.ts';

/**
 * Runs the commands that `restore` has printed, and pastes the ticket. `start` runs the program with some
 * arguments on a host. Resolves with the hosts on which replicas were started.
 */
export async function followRestore(
	advice: string,
	start: (host: string, line: string) => TestProcess,
): Promise<readonly string[]> {
	const started: string[] = [];
	let ticket = '';
	for (const [, host = '', commands = ''] of advice.matchAll(/^(?:\d+\. )?on (\S+), .*:\n((?: +.*\n)+)/gm))
		for (const [, line = ''] of commands.matchAll(/paxos-chat (.*?)(?: &&|$)/gm)) {
			const program = start(host, line);
			if (line.startsWith('cluster')) {
				await program.untilListening();
				started.push(host);
				continue;
			}

			program.process.stdin!.end(ticket);
			expect([line, await program.exited]).toMatchObject([line, {code: 0}]);
			if (line.startsWith('ticket')) ticket = program.stdout;
		}

	return started;
}
