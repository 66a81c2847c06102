import {once} from 'node:events';
import {resolve} from 'node:path';
import {pathToFileURL} from 'node:url';

/** Prepares a job for a library, and resolves with the part that is measured. */
export type Job = (argument: string) => Promise<() => Promise<unknown>>;

const [, , checkout, name, argument] = process.argv;

/** Imports a built file of the checkout that the first argument names. */
export const importBuilt = <Module>(path: string): Promise<Module> =>
	import(pathToFileURL(resolve(checkout!, 'dist', path)).href);

/**
 * Prepares the job that the second argument names, prints `ready`, runs it after a line of input, and prints
 * `done`.
 */
export async function serveJob(jobs: Readonly<Record<string, Job>>): Promise<void> {
	const run = await jobs[name!]!(argument!);
	process.stdout.write('ready\n');
	await once(process.stdin, 'data');
	await run();
	process.stdout.write('done\n');
}
