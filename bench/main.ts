import {readFileSync} from 'node:fs';
import {constants, setPriority} from 'node:os';
import {codeOf} from '../source/common/system-errors.ts';
import {exitWithUsageError} from '../test/tools/command-line.ts';

/**
 * The entry point of `npm run bench -- [NAME] [ARGUMENT…]`. README.md in this folder describes each
 * benchmark.
 */
const benchmarks = [
	'throughput',
	'room',
	'breadth',
	'screen',
	'irc',
	'strangers',
	'crowd',
	'long-chat',
	'wide-area',
	'large-state',
];

if (process.argv.includes('--help') || process.argv.includes('-h')) {
	process.stdout.write(readFileSync(new URL('README.md', import.meta.url)));
	process.exit(0);
}

const first = process.argv[2];
// The name is removed, so that each benchmark sees only its own arguments.
const [name = 'throughput'] = first === undefined || first.startsWith('-') ? [] : process.argv.splice(2, 1);
if (!benchmarks.includes(name))
	exitWithUsageError('bench', `unknown benchmark "${name}": choose one of ${benchmarks.join(', ')}`);

// The simulated attack saturates every core, so it runs at the lowest priority.
if (name === 'strangers') setPriority(constants.priority.PRIORITY_LOW);
await import(`./${name}.ts`).catch((error: Error) => {
	if (codeOf(error)?.startsWith('ERR_PARSE_ARGS')) exitWithUsageError('bench', error.message.split('\n')[0]!);
	throw error;
});
