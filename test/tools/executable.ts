import {buildExecutable} from '../../cli/build/executable.ts';
import {logError} from '../../cli/output.ts';
import {UserError} from '../../source/common/errors.ts';
import {parseCommandLine} from './command-line.ts';

const {argument: destination} = parseCommandLine({
	name: 'executable',
	description: 'Builds the program as one file in DIRECTORY, by default dist/release, and prints its path.',
	argument: 'DIRECTORY',
	defaultArgument: 'dist/release',
	flags: {},
});
try {
	process.stdout.write(`${await buildExecutable(destination)}\n`);
} catch (error) {
	if (!(error instanceof UserError)) throw error;
	process.exitCode = logError(error);
}
