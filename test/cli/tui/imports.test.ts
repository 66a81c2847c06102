import {execFileSync} from 'node:child_process';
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

test('loads only the part of es-toolkit that Ink uses', () => {
	const script = `
		import module from 'node:module';
		import {withLeanInk} from './cli/build/lean-ink.ts';
		const loaded = [];
		module.registerHooks({
			load(url, context, next) {
				if (url.includes('/es-toolkit/')) loaded.push(url);
				return next(url, context);
			},
		});
		const {render} = await withLeanInk(() => import('ink'));
		process.stdout.write(JSON.stringify([typeof render, loaded.length]));`;
	const {NODE_OPTIONS: _, ...env} = process.env;
	const output = execFileSync(process.execPath, ['--input-type=module', '-e', script], {
		env,
		encoding: 'utf8',
	});
	const [kind, count] = JSON.parse(output) as [string, number];
	expect(kind).toBe('function');
	expect(count).toBeGreaterThan(0);
	expect(count).toBeLessThan(10);
});
