import {spawnSync} from 'node:child_process';
import {mkdirSync, symlinkSync} from 'node:fs';
import {dirname, join, resolve} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {shellQuote} from '../../source/common/platform.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

describe('a hint names the command as it was started', () => {
	const checkout = resolve('.');
	const script = resolve('cli/bin.js');
	const elsewhere = temporaryDirectory();
	const bin = join(elsewhere, 'my bin');
	mkdirSync(bin);
	symlinkSync(script, join(bin, 'pc'));

	/** Runs a shell command with an unknown argument, and returns the program's name in the resulting hint. */
	function nameInHint(command: string, cwd: string): string | undefined {
		const PATH = `${dirname(process.execPath)}:${process.env.PATH}`;
		const env = {PATH, HOME: elsewhere, npm_config_offline: 'true', npm_config_update_notifier: 'false'};
		const {stderr} = spawnSync(`${command} hello`, {cwd, env, shell: true, encoding: 'utf8'});
		return /unknown command "hello"; see (.*) --help/.exec(stderr)?.[1];
	}

	test.each([
		['with npx in the checkout', 'npx paxos-chat', checkout, 'npx paxos-chat'],
		['with npm in the checkout', 'npm start --', checkout, 'npm start --'],
		['from the PATH', `PATH="${bin}:$PATH" pc`, elsewhere, 'pc'],
		['through a link', '"my bin/pc"', elsewhere, `node '${bin}/pc'`],
		['with node', `node ${shellQuote(script)}`, elsewhere, `node ${shellQuote(script)}`],
		// Outside the checkout, `npx paxos-chat` would download a package of that name.
		[
			'with npx elsewhere',
			`npx --prefix ${shellQuote(checkout)} paxos-chat`,
			elsewhere,
			`node ${shellQuote(script)}`,
		],
		[
			'with npm elsewhere',
			`npm --prefix ${shellQuote(checkout)} start --`,
			elsewhere,
			`node ${shellQuote(script)}`,
		],
	])('%s', (_, command, cwd, name) => {
		expect(nameInHint(command, cwd)).toBe(name);
	});
});
