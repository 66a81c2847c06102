import {mkdirSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {root} from '../source-files.ts';

/**
 * Gives a folder its own package.json. Otherwise Node uses the nearest one above it, with which another user
 * of the temporary directory could claim the name paxos-chat for their own code.
 */
export function createProject(directory: string): void {
	writeFileSync(join(directory, 'package.json'), '{}');
}

/** Lets the scripts in a folder import a checkout, by default this one, as paxos-chat. */
export function linkCheckout(directory: string, checkout = root): void {
	createProject(directory);
	mkdirSync(join(directory, 'node_modules'));
	symlinkSync(checkout, join(directory, 'node_modules/paxos-chat'));
}
