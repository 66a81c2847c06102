import {execFile} from 'node:child_process';
import {readFileSync, writeFileSync} from 'node:fs';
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
		const readme = readFileSync(join(example, 'README.md'), 'utf8');
		const [, ...blocks] = Array.from(readme.matchAll(/^```sh\n(.*?)^```$/gms), ([, block]) => block);
		const ports = await freePorts(6);
		// Another test may have the HTTP port plus 1000, so the peer ports are reserved too.
		const peerPorts = JSON.stringify(Object.fromEntries([0, 1, 2].map(id => [ports[id], ports[id + 3]])));
		const code = readFileSync(join(example, 'kv.js'), 'utf8');
		expect(code).toContain('Number(httpPort) + 1000');
		writeFileSync(
			join(directory, 'kv.mjs'),
			code.replace('Number(httpPort) + 1000', `(${peerPorts})[httpPort]`),
		);
		const commands = blocks.join('').replaceAll(/800([123])/g, (_, number) => `${ports[number - 1]}`);
		const script = `set -m; trap 'kill -9 $(jobs -p)' EXIT\n${commands}`;
		const {stdout} = await promisify(execFile)('bash', ['-c', script], {
			cwd: directory,
			// This ends a hang before jest does, so that the failure shows what the nodes have logged.
			timeout: 100_000,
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
