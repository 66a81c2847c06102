import {execFile, execFileSync} from 'node:child_process';
import {cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {promisify} from 'node:util';
import {expect, test} from '@jest/globals';
import {parseAllDocuments} from 'yaml';
import {runCommand, TestProcess, waitUntil} from '../cli/test-process.ts';
import {textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

type Probe = {readonly httpGet: {readonly scheme: string; readonly port: string; readonly path: string}};
type Container = {
	readonly command: readonly string[];
	readonly env: ReadonlyArray<{name: string; value?: string; valueFrom?: {fieldRef: {fieldPath: string}}}>;
	readonly ports: ReadonlyArray<{name: string; containerPort: number}>;
	readonly volumeMounts: ReadonlyArray<{name: string; mountPath: string}>;
	readonly livenessProbe: Probe;
	readonly readinessProbe: Probe & {readonly initialDelaySeconds?: number};
};

const manifests = parseAllDocuments(textOf('examples/kubernetes/paxos-chat.yaml')).map(each => each.toJS());
const [service, statefulSet] = ['Service', 'StatefulSet'].map(kind =>
	manifests.find(each => each.kind === kind),
);
const container: Container = statefulSet.spec.template.spec.containers[0];
const pods = Array.from({length: statefulSet.spec.replicas}, (_, pod) => pod);
const hostNames = pods.map(pod => `${statefulSet.metadata.name}-${pod}.${service.metadata.name}`);

const network = createNamespaces(hostNames);
const root = temporaryDirectory();
const workstation = join(root, 'workstation');
const running = new Map<number, TestProcess>();

/** Maps a path inside a pod's container to the corresponding path on this machine. */
const pathIn = (pod: number, path: string) => join(root, `pod-${pod}`, path);
const mountOf = (pod: number, volume: string) =>
	pathIn(pod, container.volumeMounts.find(({name}) => name === volume)!.mountPath);

function environmentOf(pod: number): NodeJS.ProcessEnv {
	const fields: Record<string, string> = {"metadata.labels['apps.kubernetes.io/pod-index']": String(pod)};
	const variables = container.env.map(({name, value, valueFrom}) => [
		name,
		valueFrom ? fields[valueFrom.fieldRef.fieldPath] : pathIn(pod, value!),
	]);
	return Object.fromEntries(variables);
}

function spawnIn(pod: number, args: readonly string[]): TestProcess {
	const options = {
		cwd: mountOf(pod, 'data'),
		environment: environmentOf(pod),
		prefix: network!.commandPrefix(pod),
	};
	const program = new TestProcess(args, options);
	onCleanup(() => program.stop('SIGKILL'));
	return program;
}

function exec(pod: number, args: readonly string[], input = '') {
	const program = spawnIn(pod, args);
	program.process.stdin!.end(input);
	return program.exited;
}

/**
 * Mounts the volumes as the kubelet does: projected files are symlinks, and `fsGroup` makes everything
 * group-accessible.
 */
function mountVolumes(pod: number): void {
	const config = mountOf(pod, 'config');
	rmSync(config, {recursive: true, force: true});
	for (const name of ['cluster.json', 'secret']) {
		cpSync(join(workstation, name), join(config, '..data', name));
		execFileSync('chmod', ['0440', join(config, '..data', name)]);
		symlinkSync(join('..data', name), join(config, name));
	}

	mkdirSync(join(mountOf(pod, 'data'), 'lost+found'), {recursive: true});
	execFileSync('chmod', ['-R', 'g+rwX', mountOf(pod, 'data')]);
}

async function startPod(pod: number): Promise<void> {
	mountVolumes(pod);
	const [program, ...args] = container.command;
	expect(program).toBe('paxos-chat');
	running.set(pod, spawnIn(pod, args));
	await untilProbe(pod, container.livenessProbe);
}

async function stopPod(pod: number): Promise<void> {
	expect(await running.get(pod)!.stop('SIGTERM')).toMatchObject({code: 0});
}

const wipeVolume = (pod: number) => rmSync(mountOf(pod, 'data'), {recursive: true});

let addresses = network?.addresses ?? [];

/**
 * Sends a probe as the kubelet does: to the address of the pod, without a token, and trusting any
 * certificate.
 */
async function probe(pod: number, {httpGet: {scheme, port, path}}: Probe): Promise<number | undefined> {
	const {containerPort} = container.ports.find(({name}) => name === port)!;
	const options = JSON.stringify({
		host: addresses[pod],
		port: containerPort,
		path,
		rejectUnauthorized: false,
	});
	const script = `${scheme.toLowerCase()}.get(${options}, ({statusCode}) => { console.log(String(statusCode)); process.exit(); })`;
	const [program = '', ...args] = [...network!.commandPrefix(pod), process.execPath, '-e', script];
	return promisify(execFile)(program, args).then(
		({stdout}) => Number(stdout),
		() => undefined,
	);
}

const untilProbe = (pod: number, which: Probe) =>
	waitUntil(async () => (await probe(pod, which)) === 200, `${which.httpGet.path} of pod ${pod}`);

async function untilAllAreReady(): Promise<void> {
	for (const pod of pods) await untilProbe(pod, container.readinessProbe);
}

function publishNames(published: readonly string[]): void {
	const hosts = Object.fromEntries(published.map((address, pod) => [hostNames[pod]!, address]));
	for (const pod of pods) network!.setHosts(pod, hosts);
}

test('no pod waits for the readiness of another one', () => {
	expect(statefulSet.spec.podManagementPolicy).toBe('Parallel');
	expect(service.spec).toMatchObject({clusterIP: 'None', publishNotReadyAddresses: true});
});

test('a new pod is not ready while its peers may still resolve its old address', () => {
	const [dnsCacheSeconds, connectTimeoutSeconds] = [30, 5];
	expect(container.readinessProbe.initialDelaySeconds).toBeGreaterThan(
		dnsCacheSeconds + connectTimeoutSeconds,
	);
});

testWithTools(['ip'], network ? undefined : 'this user is not allowed to create network namespaces')(
	'the pods of the manifest survive late DNS records, new addresses and a wiped volume, and can be restored',
	async () => {
		cpSync('examples/kubernetes/cluster.json', join(workstation, 'cluster.json'));
		expect(await runCommand(['secret', '--secret-file', 'secret'], {cwd: workstation})).toMatchObject({
			code: 0,
		});
		expect(readdirSync(workstation)).toEqual(['cluster.json', 'secret']);

		// At first no host name resolves, and then each one resolves to the wrong pod.
		publishNames([]);
		await Promise.all(pods.map(startPod));
		expect(await probe(0, container.readinessProbe)).toBe(503);
		publishNames([...addresses.slice(1), addresses[0]!]);
		expect(await exec(0, ['found', '--timeout', '1'])).toMatchObject({
			code: 3,
			stderr: expect.stringContaining('nothing was founded'),
		});
		publishNames(addresses);
		expect(await exec(1, ['found'])).toMatchObject({code: 0});
		expect(await exec(0, ['found'])).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('already been founded'),
		});
		await untilAllAreReady();
		expect(await exec(2, ['--nick', 'alice'], 'one\n')).toMatchObject({code: 0});

		// After all pods have been stopped they get new addresses, and their DNS records are stale for a while.
		await Promise.all(pods.map(stopPod));
		addresses = pods.map(pod => network!.renumber(pod, 50 + pod));
		await Promise.all(pods.map(startPod));
		expect(await probe(0, container.readinessProbe)).toBe(503);
		publishNames(addresses);
		await untilAllAreReady();

		// Replica 0 loses its volume, and starts while its peers are unreachable.
		await stopPod(0);
		wipeVolume(0);
		network!.unplug(0);
		await startPod(0);
		expect(await exec(0, ['found', '--timeout', '1'])).toMatchObject({
			code: 3,
			stderr: expect.stringContaining('r0 cannot reach r1 r2'),
		});
		expect(await exec(2, ['--nick', 'alice'], 'two\n')).toMatchObject({code: 0});
		network!.plugIn(0);
		await running.get(0)!.waitForLog(/run: paxos-chat replace 0/);
		expect(await exec(0, ['found'])).toMatchObject({code: 1});
		expect(await probe(0, container.readinessProbe)).toBe(503);
		expect(await exec(1, ['replace', '0'])).toMatchObject({code: 0});
		await untilAllAreReady();

		// All volumes are lost after a backup.
		expect(await exec(0, ['backup', 'backup'])).toMatchObject({code: 0});
		renameSync(join(mountOf(0, 'data'), 'backup'), join(root, 'monday'));
		await Promise.all(pods.map(stopPod));
		for (const pod of pods) wipeVolume(pod);
		mountVolumes(0);
		expect(await exec(0, ['restore', join(root, 'monday')])).toMatchObject({code: 0});
		cpSync(join(environmentOf(0).PAXOS_CHAT_DATA!, 'secret'), join(workstation, 'secret'));
		await Promise.all(pods.map(startPod));
		await untilAllAreReady();
		expect(await exec(1, ['--nick', 'alice'], 'three\n')).toMatchObject({code: 0});

		expect(await exec(2, ['monitor', '--once'])).toMatchObject({code: 0});
		for (const pod of pods) {
			const data = environmentOf(pod).PAXOS_CHAT_DATA!;
			expect(readdirSync(data).filter(name => /^replica-\d+$/.test(name))).toEqual([`replica-${pod}`]);
			const texts = () =>
				readFileSync(join(data, `replica-${pod}/chat.jsonl`), 'utf8').match(/(?<="text":")\w+/g);
			await waitUntil(() => texts()?.join() === 'one,two,three', `the chat on pod ${pod}`);
		}
	},
	240_000,
);
