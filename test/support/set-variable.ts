import {onCleanup} from './cleanup.ts';

/** Sets an environment variable for one test, and removes it afterwards. */
export function setVariable(name: string, value: string): void {
	process.env[name] = value;
	onCleanup(() => delete process.env[name]);
}
