import {describe, expect, test} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {type Mutant, ProjectCopy} from './mutants.ts';

describe('ProjectCopy', () => {
	const copy = new ProjectCopy();
	onCleanup(() => copy.remove());
	const check = 'test consensus/views the mutation';
	/** A mutant that adds a test with this body, which is the only one that `check` selects. */
	const mutantWith = (body: string): Mutant => ({
		name: body,
		caughtBy: [check],
		edits: [
			[
				'test/consensus/views.test.ts',
				"'@jest/globals';",
				`'@jest/globals'; test('the mutation', async () => {${body}}, 1);`,
			],
		],
	});

	test('counts a failed check as a catch', async () => {
		expect(await copy.run(mutantWith('throw new Error("caught")'), check)).toBe('the mutation: caught');
	});

	test('does not count a test as a catch because it is slow', async () => {
		const mutant = mutantWith('await new Promise(resolve => setTimeout(resolve, 50))');
		expect(await copy.run(mutant, check)).toBeUndefined();
	});

	test('rejects if the check does not finish', async () => {
		await expect(copy.run(mutantWith('for (;;);'), check, 500)).rejects.toThrow(/^inconclusive: timed out/);
	});

	test('rejects if the check is killed', async () => {
		const mutant = mutantWith('process.kill(process.pid, "SIGKILL")');
		await expect(copy.run(mutant, check)).rejects.toThrow('inconclusive: ended by SIGKILL');
	});
});
