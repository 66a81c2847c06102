import {readFileSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {expect, test} from '@jest/globals';
import {runCommand, TestDirectory} from '../test-process.ts';

/** Lists the files and the parts of Node that a process has loaded, when it exits. */
const recorder = `
	const loaded = [];
	require('node:module').registerHooks({
		load(url, context, next) {
			loaded.push(url);
			return next(url, context);
		},
	});
	process.on('exit', () => {
		require('node:fs').writeFileSync('loaded', [...loaded, ...process.moduleLoadList].join('\\n'));
	});`;

test('short commands load neither the TUI, nor a replica, nor tables of characters, nor fetch', async () => {
	const chat = await TestDirectory.create(0);
	writeFileSync(join(chat.path, 'recorder.cjs'), recorder);
	await chat.start(['cluster']).untilListening();
	const environment = {NODE_OPTIONS: '--require ./recorder.cjs'};
	const run = async (args: readonly string[], script: string) => {
		const {code} = await runCommand(args, {
			script: resolve(script),
			cwd: chat.path,
			input: args.length === 0 ? 'hi\n' : '',
			environment,
		});
		const loaded = readFileSync(join(chat.path, 'loaded'), 'utf8').split('\n');
		expect(loaded).toContainEqual(expect.stringContaining('/socket.io-client/'));
		const needless = loaded.filter(name =>
			/\/dist\/cli\/tui\/|\/react\/|\/socket\.io\/|\/running-replica\.js|\/string-width\/|\/unhomoglyph\/|\/undici$/.test(
				name,
			),
		);
		expect([args, code, needless]).toEqual([args, 0, []]);
		return loaded;
	};
	for (const args of [['members'], [], ['monitor', '--once']]) {
		// Only separate modules show which parts of the program are evaluated.
		await run(args, 'dist/cli/main.js');
		const loaded = await run(args, 'cli/bin.js');
		expect(loaded).toContainEqual(expect.stringContaining('/dist/cli/bundle/main.js'));
	}
});
