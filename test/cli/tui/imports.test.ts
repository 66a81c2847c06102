import {expect, test} from '@jest/globals';
import {packagesOf} from '../imports.ts';

test.each([
	'source/screen/screen-content.ts',
	'source/screen/update/update.ts',
	'source/screen/screen-controller.ts',
	'docs/tools/key-reference.ts',
])('%s imports no network, no file system and no React', path => {
	const allowed = ['node:module', 'string-width'];
	expect(packagesOf(path).filter(name => !allowed.includes(name))).toEqual([]);
});

test.each(['source/chat/index.ts', 'cli/main.ts', 'cli/tui/application.ts'])(
	'%s does not load the packages that format messages at startup',
	path => {
		expect(packagesOf(path).filter(name => ['gemoji', 'linkify-it', 'marked'].includes(name))).toEqual([]);
	},
);

test('finds the packages that application.ts imports', () => {
	expect(packagesOf('cli/tui/application.ts')).toEqual(
		expect.arrayContaining(['ink', 'react', 'node:fs/promises', 'socket.io-client']),
	);
});
