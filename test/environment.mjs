import {mkdtempSync, rmSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import vm from 'node:vm';
import {TestEnvironment} from 'jest-environment-node';

/** Jest's Node environment, with an ordinary global object and an empty home directory for each test file. */
export default class Environment extends TestEnvironment {
	#home;

	constructor(config, context) {
		// Jest's own global object is a proxy, which turns every access to `Math`, `Map` or `JSON` into a native
		// call that cannot be optimized. Simulations run twice as fast without it.
		const {createContext} = vm;
		vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
		try {
			super(config, context);
		} finally {
			vm.createContext = createContext;
		}

		// These tests draw thousands of frames, and React's development build records a stack for each element.
		if (context.testPath.startsWith(join(import.meta.dirname, 'screen')))
			this.global.process.env.NODE_ENV = 'production';
	}

	async setup() {
		await super.setup();
		this.#home = mkdtempSync(join(tmpdir(), 'paxos-chat-home-'));
		// Tests see a copy of the variables, while `os.homedir` and `spawn` read the real ones.
		for (const variables of [this.global.process.env, process.env]) {
			variables.HOME = this.#home;
			for (const kind of ['CACHE', 'CONFIG', 'DATA', 'STATE']) delete variables[`XDG_${kind}_HOME`];
			for (const name of Object.keys(variables))
				if (/^(?:https|all|no)_proxy$/i.test(name)) delete variables[name];
		}
	}

	async teardown() {
		await super.teardown();
		// Processes may still write while they exit, so removal is retried.
		if (this.#home) rmSync(this.#home, {recursive: true, force: true, maxRetries: 20, retryDelay: 100});
	}
}
