/**
 * The layout of the sets in `stored/`, which `test/tools/store-release.ts` writes and the tests beside this
 * file open.
 */
import {chmodSync, cpSync, existsSync, readdirSync, readFileSync, statSync, truncateSync} from 'node:fs';
import {join, relative} from 'node:path';
import {temporaryDirectory} from '../support/temporary-directory.ts';

export const storedDirectory = join(import.meta.dirname, 'stored');

/** The content of a set's `manifest.json`. */
export type Manifest = {
	readonly commit: string;
	/** The time of the commit, in ISO 8601. */
	readonly committedAt: string;
	/** The full length of each journal segment, which is stored without the zeros at its end. */
	readonly segmentBytes: Readonly<Record<string, number>>;
};

const manifestOf = (set: string): Manifest =>
	JSON.parse(readFileSync(join(storedDirectory, set, 'manifest.json'), 'utf8'));

/** Lists the sets, oldest first. Each is named after the commit whose build wrote it. */
export const storedSets = (): string[] =>
	readdirSync(storedDirectory)
		.filter(name => /^[\da-f]{8}$/.test(name))
		.sort(
			(one, other) => Date.parse(manifestOf(one).committedAt) - Date.parse(manifestOf(other).committedAt),
		);

/**
 * Returns the set of the last release, whose formats this build must write until it raises their versions.
 */
export const newestSet = (): string => storedSets().at(-1)!;

/** Returns the chat log of replica 0 in a set, or in one of its other chats' folders. */
export const chatLogOf = (root: string): string =>
	readFileSync(findFile(join(root, 'data'), /^replica-0.chat\./), 'utf8');

export const logVersionIn = (root: string): number =>
	Math.max(...Array.from(chatLogOf(root).matchAll(/"logVersion":(\d+)/g), ([, version]) => Number(version)));

/** Lists the sets that have at least this log version, oldest first. */
export const setsFrom = (logVersion: number): string[] =>
	storedSets().filter(set => logVersionIn(join(storedDirectory, set)) >= logVersion);

/** Lists the sets that have this folder, oldest first. */
export const setsWith = (folder: string): string[] =>
	storedSets().filter(set => existsSync(join(storedDirectory, set, folder)));

/** Lists the files below a directory, relative to it. */
export const filesBelow = (directory: string): string[] =>
	readdirSync(directory, {recursive: true, withFileTypes: true})
		.filter(entry => entry.isFile())
		.map(({parentPath, name}) => relative(directory, join(parentPath, name)))
		.sort();

/** Returns the path of the first file below a directory whose relative path matches. */
export function findFile(directory: string, pattern: RegExp): string {
	const name = filesBelow(directory).find(each => pattern.test(each));
	if (name === undefined) throw new Error(`no file below ${directory} matches ${pattern}`);
	return join(directory, name);
}

/** Copies a set to a temporary directory, and restores the private modes and the lengths of the segments. */
export function copySet(set: string): string {
	const copy = temporaryDirectory();
	cpSync(join(storedDirectory, set), copy, {recursive: true});
	for (const name of readdirSync(copy, {recursive: true, encoding: 'utf8'}))
		chmodSync(join(copy, name), statSync(join(copy, name)).isFile() ? 0o600 : 0o700);
	for (const [name, bytes] of Object.entries(manifestOf(set).segmentBytes))
		truncateSync(join(copy, name), bytes);
	return copy;
}

/** Returns the variables that make a command use a device's files in the set at `root`. */
export const deviceVariables = (root: string, device: string) => ({
	XDG_DATA_HOME: join(root, 'devices', device, 'share'),
	XDG_STATE_HOME: join(root, 'devices', device, 'state'),
});
