import {execFile} from 'node:child_process';
import {cpSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {promisify} from 'node:util';
import {expect} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {linkCheckout} from '../support/project-folder.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

const example = join(import.meta.dirname, '../../examples/kv');

testWithTools(['bash', 'curl'])(
	'examples/kv works as its README says: a value and a watch survive kill -9 of the leader',
	async () => {
		const directory = temporaryDirectory();
		linkCheckout(directory);
		cpSync(join(example, 'kv.js'), join(directory, 'kv.mjs'));
		const readme = readFileSync(join(example, 'README.md'), 'utf8');
		const [, ...blocks] = Array.from(readme.matchAll(/^```sh\n(.*?)^```$/gms), ([, block]) => block);
		const ports = await freePorts(3);
		// Each node's peer port is its HTTP port plus 1000.
		const commands = blocks.join('').replaceAll(/800([123])/g, (_, number) => `${ports[number - 1]}`);
		const script = `set -m; trap 'kill -9 $(jobs -p)' EXIT\n${commands}`;
		const {stdout} = await promisify(execFile)('bash', ['-c', script], {
			cwd: directory,
			env: {...process.env, NODE_OPTIONS: '', PATH: `${join(process.execPath, '..')}:${process.env.PATH}`},
		});
		expect(stdout.split('\n').filter(line => line !== '')).toEqual([
			'red',
			'blue',
			'blue',
			'"red"',
			'"blue"',
		]);
	},
	120_000,
);
