/**
 * Releases test resources in reverse order, even if the test fails. A resource created in a test is released
 * after that test; one created outside a test, as in `beforeAll`, is released after the file. Clusters,
 * directories, terminals and test clients register themselves.
 */
type Cleanup = () => unknown;

const ofFile: Cleanup[] = [];
const ofTests: Cleanup[] = [];
/** Concurrent tests are cleaned up together, after the last one. */
let runningTests = 0;

export function onCleanup(cleanup: Cleanup): void {
	(runningTests > 0 ? ofTests : ofFile).push(cleanup);
}

export function closeAfterTest<Resource extends {close(): unknown}>(resource: Resource): Resource {
	onCleanup(() => resource.close());
	return resource;
}

export function beginTest(): void {
	runningTests++;
}

export async function endTest(): Promise<void> {
	if (--runningTests === 0) await runAll(ofTests);
}

export const endFile = (): Promise<void> => runAll(ofFile);

/** Runs every cleanup even if some throw, and then rethrows the first error. */
async function runAll(cleanups: Cleanup[]): Promise<void> {
	const errors: unknown[] = [];
	for (const cleanup of cleanups.splice(0).reverse())
		await Promise.resolve()
			.then(cleanup)
			.catch(error => errors.push(error));
	if (errors.length > 0) throw errors[0];
}
