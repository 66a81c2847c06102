import {cpSync} from 'node:fs';
import {type ExitResult, runCommand} from '../cli/test-process.ts';
import {compilePreload} from './preload.ts';
import {temporaryDirectory} from './temporary-directory.ts';

export type KilledRun = {
	/** The copy of the template in which the command ran. */
	readonly cwd: string;
	/** Names the operation that did not happen. */
	readonly step: string;
	/** Runs the same command in the same folder, without killing it. */
	repeat(): Promise<ExitResult>;
};

/**
 * Runs a command once for each of its changes to the file system, each time in a new copy of the folder
 * `template`. Kills it just before that change, and calls `check`. Resolves with the number of kills, once a
 * run has succeeded.
 */
export async function killAtEachStep(
	args: readonly string[],
	{template, input = ''}: {readonly template: string; readonly input?: string},
	check: (run: KilledRun) => Promise<void>,
): Promise<number> {
	const preload = compilePreload('test/support/kill-preload.ts');
	for (let kills = 0; ; kills++) {
		const cwd = temporaryDirectory();
		cpSync(template, cwd, {recursive: true, verbatimSymlinks: true});
		const environment = {NODE_OPTIONS: `--import=${preload}?step=${kills + 1}`};
		const {code, stderr} = await runCommand(args, {cwd, input, environment});
		if (code === 0) return kills;
		const step = /^killed before .*/m.exec(stderr)?.[0];
		if (step === undefined) throw new Error(`${args.join(' ')} exited with ${code}:\n${stderr}`);
		await check({cwd, step, repeat: () => runCommand(args, {cwd, input})}).catch((error: Error) => {
			error.message = `${step} (step ${kills + 1}): ${error.message}`;
			throw error;
		});
	}
}
