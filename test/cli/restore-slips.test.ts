import {describe, jest} from '@jest/globals';
import {documentedSteps, expectRecovery, hosts, test} from './restore-machines.ts';

jest.setTimeout(180_000);

for (const [index, step] of documentedSteps.entries()) {
	// The steps on cat are those on bee.
	if (step.host === 'cat') continue;
	const elsewhere = {...step, host: hosts[hosts.indexOf(step.host) === 0 ? 1 : 0]!};

	describe(`a restore loses nothing if \`${step.line}\` on ${step.host}`, () => {
		test('is skipped', () => expectRecovery(documentedSteps.toSpliced(index, 1)));
		test('is done twice', () => expectRecovery(documentedSteps.toSpliced(index, 0, step)));
		test(`is done on ${elsewhere.host}`, () => expectRecovery(documentedSteps.with(index, elsewhere)));
	});
}
