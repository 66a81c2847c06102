import {endFile} from '../support/cleanup.ts';
import {firstFailure, loadTests, replaceJest} from './bare-jest.ts';

/**
 * Runs the tests of one file without jest. Prints the first failure and exits with 1 if there is one.
 *
 *   node run-test-file.ts FILE [PART]
 *
 * FILE is a path in `test`, without `.test.ts`. Only tests whose names contain PART are run.
 */
const [file = '', ...words] = process.argv.slice(2);
replaceJest();
await import('../support/cleanup-hooks.ts');
await import('../support/seed-hooks.ts');
const part = words.join(' ');
const chosen = (await loadTests(file)).filter(({name}) => name.includes(part));
if (chosen.length === 0) throw new Error(`there is no test "${part}"`);
const failure = await firstFailure(chosen);
if (failure !== undefined) process.stdout.write(`${failure.split('\n')[0]}\n`);
await endFile();
process.exit(failure === undefined ? 0 : 1);
