/**
 * A test runner for Stryker, on top of bare-jest.ts. Stryker's runner for jest loads all sources again for
 * every mutant, which takes seconds. This one loads them once, and Stryker switches between the mutants at
 * run time. It implements `TestRunner` of `@stryker-mutator/api`.
 */
import {pathToFileURL} from 'node:url';
import {messageOf} from '../../source/common/errors.ts';
import {endFile} from '../support/cleanup.ts';
import {type BareTest, loadTests, replaceJest, runTest, setUp} from './bare-jest.ts';

/** Tests that take longer are left out, because every surviving mutant would cost all of that time. */
const slowTestMs = 1500;
/** How long a test may take with a mutant, which often removes the event that the test waits for. */
const deadlineMs = 3000;

/** The state that the instrumented code shares with its runner. */
type Instrumentation = {
	activeMutant?: string | undefined;
	currentTestId?: string;
	/** How often each test has reached each mutant. */
	mutantCoverage?: {static: object; perTest: Record<string, object>};
	hitCount?: number;
	hitLimit?: number | undefined;
};
const globals = globalThis as {__stryker__?: Instrumentation};
globals.__stryker__ ??= {};
const instrumentation = globals.__stryker__;

/** The runner's part of Stryker's configuration. `files` are in the form that `loadTests` takes. */
export type RunnerOptions = {
	readonly home: string;
	readonly sources: readonly string[];
	readonly files: readonly string[];
};

type MutantRun = {
	readonly activeMutant: {readonly id: string};
	/** The ids of the tests that reach the mutant, each of the form `FILE INDEX`. */
	readonly testFilter: readonly string[];
	/** The number of hits at which the mutant counts as an endless loop. */
	readonly hitLimit?: number;
};

let abortTest = (_error: unknown) => {};

/**
 * Resolves with the failure of a test, or with undefined. An uncaught error fails it too, as it does in jest.
 */
function failureOf(test: BareTest, timeoutMs: number): Promise<string | undefined> {
	const {promise, reject} = Promise.withResolvers<never>();
	abortTest = reject;
	const timer = setTimeout(reject, timeoutMs, new Error('timed out'));
	return runTest(test, promise)
		.then(() => undefined, messageOf)
		.finally(() => clearTimeout(timer));
}

/** Runs some tests of one file, and resolves with the first that fails. */
async function findFailure(file: string, ids: readonly string[]) {
	try {
		for (const [index, test] of (await loadTests(file)).entries()) {
			const id = `${file} ${index}`;
			const message = ids.includes(id) ? await failureOf(test, deadlineMs) : undefined;
			if (message !== undefined) return {id, message};
		}

		return undefined;
	} catch (error) {
		return {id: ids[0]!, message: messageOf(error)};
	} finally {
		await endFile();
	}
}

class BareJestRunner {
	static readonly inject = ['options'];
	readonly #options: RunnerOptions;

	constructor({bareJest}: {readonly bareJest: RunnerOptions}) {
		this.#options = bareJest;
	}

	capabilities() {
		return {reloadEnvironment: false};
	}

	async init(): Promise<void> {
		process.env.HOME = this.#options.home;
		process.on('uncaughtException', error => abortTest(error));
		process.on('unhandledRejection', error => abortTest(error));
		replaceJest();
		await import('../support/cleanup-hooks.ts');
		await import('../support/seed-hooks.ts');
		for (const path of this.#options.sources) await import(pathToFileURL(path).href);
	}

	/** Runs the tests without a mutant, and reports which mutants those that pass quickly can reach. */
	async dryRun() {
		const tests = [];
		const perTest: Record<string, object> = {};
		const coverageOf = (id: string) => instrumentation.mutantCoverage?.perTest[id];
		for (const file of this.#options.files) {
			instrumentation.currentTestId = file;
			for (const [index, test] of (await loadTests(file)).entries()) {
				await setUp(test);
				const id = `${file} ${index}`;
				instrumentation.currentTestId = id;
				const start = performance.now();
				const failure = await failureOf(test, 10 * slowTestMs);
				const timeSpentMs = performance.now() - start;
				instrumentation.currentTestId = file;
				const name = `${file}: ${test.title}`;
				if (failure !== undefined || timeSpentMs > slowTestMs) continue;
				// Stryker's status 0 is a success.
				tests.push({id, name, status: 0, timeSpentMs});
				perTest[id] = {...coverageOf(file), ...coverageOf(id)};
			}

			await endFile();
		}

		return {
			status: 'complete',
			tests,
			mutantCoverage: {static: {}, ...instrumentation.mutantCoverage, perTest},
		};
	}

	async mutantRun({activeMutant, testFilter, hitLimit}: MutantRun) {
		const nrOfTests = testFilter.length;
		for (const [file, ids] of Map.groupBy(testFilter, id => id.split(' ')[0]!)) {
			Object.assign(instrumentation, {activeMutant: activeMutant.id, hitCount: 0, hitLimit});
			const failure = await findFailure(file, ids);
			Object.assign(instrumentation, {activeMutant: undefined, hitLimit: undefined});
			if (!failure) continue;
			// An earlier mutant may have damaged this process. After an error, Stryker tries again in a new one.
			if (await findFailure(file, [failure.id])) throw new Error(`${failure.id} also fails without a mutant`);
			return {status: 'killed', killedBy: [failure.id], failureMessage: failure.message, nrOfTests};
		}

		return {status: 'survived', nrOfTests};
	}
}

export const strykerPlugins = [{kind: 'TestRunner', name: 'bare-jest', injectableClass: BareJestRunner}];
