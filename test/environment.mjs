import vm from 'node:vm';
import {TestEnvironment} from 'jest-environment-node';

/**
 * Jest's Node environment, but with an ordinary global object. Jest's own is a proxy, which turns every
 * access to `Math`, `Map` or `JSON` into a native call that cannot be optimized. Simulations run twice as
 * fast without it.
 */
export default class Environment extends TestEnvironment {
	constructor(...args) {
		const {createContext} = vm;
		vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
		try {
			super(...args);
		} finally {
			vm.createContext = createContext;
		}
	}
}
