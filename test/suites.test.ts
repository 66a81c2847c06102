import {execFileSync} from 'node:child_process';
import {cpSync, symlinkSync} from 'node:fs';
import {dirname, join, matchesGlob} from 'node:path';
import {expect, test} from '@jest/globals';
import {filesIn, root} from './source-files.ts';
import {nightlyPatterns, slowFiles} from './suites.ts';
import {temporaryDirectory} from './support/temporary-directory.ts';

const testFiles = filesIn('test')
	.filter(path => /\.test\.tsx?$/.test(path))
	.map(path => path.slice('test/'.length));

/** Returns the files that jest selects in a checkout, relative to its `test` folder. */
function listTests(TESTS: string, paths: readonly string[] = [], cwd = root): readonly string[] {
	const args = ['node_modules/jest/bin/jest.js', '--config', 'test/jest.config.mjs', '--listTests', ...paths];
	const output = execFileSync(process.execPath, args, {cwd, env: {...process.env, TESTS}, encoding: 'utf8'});
	return output.replaceAll(`${cwd}/test/`, '').trimEnd().split('\n');
}

test('Jest runs every test file in exactly one suite', () => {
	const listed = ['fast', 'slow', 'nightly'].flatMap(suite => listTests(suite));
	expect(listed.toSorted()).toEqual(testFiles.toSorted());
});

test('a path selects the files of all suites, whatever the checkout is called', () => {
	const checkout = join(temporaryDirectory(), '1) C++ [final]!');
	const files = [
		...filesIn('test/irc', 'test/support'),
		...filesIn('test').filter(path => dirname(path) === 'test'),
	];
	for (const path of [...files, 'package.json']) cpSync(join(root, path), join(checkout, path));
	symlinkSync(join(root, 'node_modules'), join(checkout, 'node_modules'));
	const listed = listTests('fast', ['./test/irc'], checkout);
	expect(listed.toSorted()).toEqual(testFiles.filter(path => path.startsWith('irc/')));
});

test('every entry of a suite matches a test file', () => {
	const isUnused = (pattern: string) => !testFiles.some(file => matchesGlob(file, pattern));
	expect(nightlyPatterns.filter(isUnused)).toEqual([]);
	expect(slowFiles.filter(file => !testFiles.includes(file))).toEqual([]);
});
