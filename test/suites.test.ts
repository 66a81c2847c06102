import {execFileSync} from 'node:child_process';
import {matchesGlob} from 'node:path';
import {expect, test} from '@jest/globals';
import {filesIn, root} from './source-files.ts';
import {nightlyPatterns, slowFiles} from './suites.ts';

const testFiles = filesIn('test')
	.filter(path => /\.test\.tsx?$/.test(path))
	.map(path => path.slice('test/'.length));

test('Jest runs every test file in exactly one suite', () => {
	const args = ['node_modules/jest/bin/jest.js', '--config', 'test/jest.config.mjs', '--listTests'];
	const listed = ['fast', 'slow', 'nightly'].flatMap(TESTS => {
		const options = {cwd: root, env: {...process.env, TESTS}, encoding: 'utf8'} as const;
		return execFileSync(process.execPath, args, options).trimEnd().split('\n');
	});
	expect(listed.map(path => path.slice(`${root}/test/`.length)).sort()).toEqual([...testFiles].sort());
});

test('every entry of a suite matches a test file', () => {
	const isUnused = (pattern: string) => !testFiles.some(file => matchesGlob(file, pattern));
	expect([...slowFiles, ...nightlyPatterns].filter(isUnused)).toEqual([]);
});
