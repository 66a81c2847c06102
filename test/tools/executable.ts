import {buildExecutable} from '../../cli/executable/build.ts';
import {parseCommandLine} from './command-line.ts';

const {argument: destination} = parseCommandLine({
	name: 'executable',
	description: 'Builds the program as one file in DIRECTORY, by default dist/release, and prints its path.',
	argument: 'DIRECTORY',
	defaultArgument: 'dist/release',
	flags: {},
});
process.stdout.write(`${await buildExecutable(destination)}\n`);
