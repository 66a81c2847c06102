import {readFileSync} from 'node:fs';
import {runScript, ScriptError} from '../simulation/script-runner.ts';
import {exitWithUsageError, parseCommandLine} from './command-line.ts';

const tool = {
	name: 'run-script',
	description:
		'Runs a script in the simulator and prints its trace. Exits with code 1 if an expectation or invariant fails.',
	argument: 'FILE',
	flags: {},
} as const;
const {argument: path} = parseCommandLine(tool);
// Ignore the recorded trace that may follow the `---` separator.
const [script = ''] = readFile(path).split('\n---\n');
try {
	process.stdout.write(await runScript(script));
} catch (error) {
	if (!(error instanceof ScriptError)) throw error;
	const [reason, ...output] = error.message.split('\n');
	process.stdout.write(`${[...output, '', `FAIL ${reason}`].join('\n')}\n`);
	process.exitCode = 1;
}

function readFile(file: string): string {
	try {
		return readFileSync(file, 'utf8');
	} catch (error) {
		return exitWithUsageError(tool.name, `cannot read the script: ${(error as Error).message}`);
	}
}
