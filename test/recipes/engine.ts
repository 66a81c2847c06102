import {cpSync, globSync, mkdirSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {parse, parseAllDocuments} from 'yaml';
import {shellQuote} from '../../source/common/platform.ts';
import {root, textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import type {Namespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {Operator} from './operator.ts';

type Example = 'docker' | 'kubernetes';

/**
 * Returns the replica whose volume a manifest mounts at /data in a container, or undefined for a temporary
 * one.
 */
function volumeOf(example: Example, container: string): string | undefined {
	if (example === 'docker') {
		const {volumes} = parse(textOf('examples/docker/compose.yaml')).services[container];
		return /(\w+):\/data/.exec(volumes.join())?.[1];
	}

	const pod = parseAllDocuments(textOf(`examples/kubernetes/${container}.yaml`)).at(-1)!;
	const volume = pod.toJS().spec.volumes.find(({name}: {name: string}) => name === 'data');
	return volume.persistentVolumeClaim?.claimName.replace('data-paxos-chat-', 'r');
}

/**
 * Sets up engine.sh for an example. Returns the folder of its volumes, and an operator who works in a copy of
 * the example. Both `docker` and `kubectl` act on the same replicas.
 */
export function createEngine(example: Example, network: Namespaces) {
	const engine = temporaryDirectory();
	const script = `ENGINE=${shellQuote(engine)} exec ${shellQuote(join(import.meta.dirname, 'engine.sh'))} "$@"`;
	const operator = new Operator({docker: script, kubectl: script});
	onCleanup(() => operator.run('docker compose down'));
	const folder = join(root, 'examples', example);
	for (const name of globSync('*.{json,yaml}', {cwd: folder}))
		cpSync(join(folder, name), join(operator.home, name));

	mkdirSync(join(engine, 'containers'));
	const define = (name: string, line: string) => writeFileSync(join(engine, 'containers', name), `${line}\n`);
	const replicas: {id: number; host: string; port: number}[] = JSON.parse(
		textOf(`examples/${example}/cluster.json`),
	).replicas;
	const hosts = Object.fromEntries(replicas.map(({id, host}) => [host, network.addresses[id]!]));
	for (const {id, port} of replicas) {
		network.setHosts(id, hosts);
		define(`r${id}`, `r${id} ${network.commandPrefix(id).join(' ')}`);
		define(`r${id}.url`, `https://localhost:${port}/readyz`);
	}

	for (const name of ['check', example === 'docker' ? 'setup' : 'restore'])
		define(name, volumeOf(example, name) ?? `temporary-${name}`);
	return {operator, volumes: join(engine, 'volumes')};
}
