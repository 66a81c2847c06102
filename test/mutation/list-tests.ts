import {endFile} from '../support/cleanup.ts';
import {loadTests, replaceJest} from './bare-jest.ts';

/**
 * Prints the test names that run-test-file.ts selects from, as a JSON object keyed by FILE. Runs no test.
 *
 *   node list-tests.ts FILE...
 */
replaceJest();
const names: Record<string, readonly string[]> = {};
for (const file of process.argv.slice(2)) names[file] = (await loadTests(file)).map(({name}) => name);
await endFile();
process.stdout.write(JSON.stringify(names), () => process.exit(0));
