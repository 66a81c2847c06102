import {realpathSync} from 'node:fs';
import {basename, delimiter, dirname, join} from 'node:path';
import {shellQuote} from '../source/common/platform.ts';
import {attempt} from '../source/common/system-errors.ts';

/**
 * Returns the shell command with which the user can start this program again from the same directory.
 * `script` is the real path of `cli/bin.js`.
 */
export function findInvocation(script: string): string {
	const {
		npm_command: npmCommand,
		npm_package_json: manifest,
		INIT_CWD: npmDirectory,
		PATH = '',
	} = process.env;
	const isScript = (path: string) => attempt(() => realpathSync(path)) === script;
	const project = manifest === undefined ? undefined : dirname(manifest);
	const isCheckout = project !== undefined && isScript(join(project, 'cli/bin.js'));
	const withNode = `${shellQuote(process.argv0)} `;
	if (npmCommand === 'exec') {
		// In any other directory, `npx paxos-chat` would download whichever package has that name.
		const isInstalled = project !== undefined && isScript(join(project, 'node_modules/.bin/paxos-chat'));
		return isCheckout || isInstalled ? 'npx paxos-chat' : withNode + shellQuote(script);
	}

	if (npmCommand === 'start' && isCheckout && npmDirectory === project) return 'npm start --';
	const started = process.argv[1]!;
	const isOnPath = PATH.split(delimiter).includes(dirname(started));
	return isOnPath ? shellQuote(basename(started)) : withNode + shellQuote(started);
}
