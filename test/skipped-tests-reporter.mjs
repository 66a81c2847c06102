/** A Jest reporter that names the skipped tests at the end of a run; the default one only counts them. */
export default class SkippedTestsReporter {
	#isFiltered;

	constructor({testNamePattern}) {
		this.#isFiltered = testNamePattern !== undefined;
	}

	onRunComplete(_contexts, {testResults: files}) {
		if (this.#isFiltered) return;
		for (const {status, fullName} of files.flatMap(({testResults}) => testResults))
			if (status === 'pending') process.stderr.write(`SKIPPED ${fullName}\n`);
	}
}
