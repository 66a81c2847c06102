import {spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {expect, test} from '@jest/globals';
import {parse} from 'yaml';
import {TestDirectory} from '../cli/test-process.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

const textOf = (path: string): string => readFileSync(path, 'utf8');

test('the systemd unit signals only the main process, which stops the replica before it exits', async () => {
	// By default, the replica would get a signal from systemd as well; see systemd.kill(5).
	expect(textOf('examples/systemd/paxos-chat.service').split('\n')).toContain('KillMode=mixed');
	const directory = await TestDirectory.create(0);
	const service = await directory.start(['cluster', '--no-faults']).untilListening();
	await directory.run([], 'hello\n');
	const lease = join(directory.path, 'data/replica-0/lease');
	expect(existsSync(lease)).toBe(true);
	service.process.kill('SIGTERM');
	expect(await once(service.process, 'exit')).toEqual([0, null]);
	expect(existsSync(lease)).toBe(false);
});

test('Compose waits for a starting replica as long as Kubernetes does', () => {
	const {services} = parse(textOf('examples/docker/compose.yaml'), {merge: true});
	const probe = /startupProbe:.*?periodSeconds: (\d+)\s+failureThreshold: (\d+)/s;
	const [, seconds, failures] = probe.exec(textOf('examples/kubernetes/paxos-chat.yaml'))!;
	for (const name of ['r0', 'r1', 'r2'])
		expect(services[name].healthcheck.start_period).toBe(`${(Number(seconds) * Number(failures)) / 60}m`);
});

/** The samples of one replica, a minute apart, in promtool's notation. */
type Samples = {readonly up: string; readonly quorum: string};

const healthy: Samples = {up: '1x200', quorum: '1x200'};
const stopping: Samples = {up: '1x5 0x200', quorum: '1x5 stale'};
const vanishing: Samples = {up: '1x5 stale', quorum: '1x5 stale'};
const cutOff: Samples = {up: '1x200', quorum: '0x200'};
const neverSeen: Samples = {up: '0x200', quorum: '_'};

testWithTools(['promtool'])('PaxosChatNoQuorum fires once for each chat that is unavailable', async () => {
	const rules = resolve('docs/prometheus-rules.yml');
	const [{alert, annotations}] = parse(textOf(rules)).groups[0].rules;
	/** Expects alerts for exactly the jobs in `firing`, where undefined stands for an alert without a job. */
	const scenario = (jobs: Record<string, Samples[]>, minutes: number, firing: (string | undefined)[]) => ({
		name: JSON.stringify({jobs, minutes}),
		interval: '1m',
		input_series: Object.entries(jobs).flatMap(([job, replicas]) =>
			replicas.flatMap(({up, quorum}, id) => [
				{series: `up{job="${job}",instance="${id}"}`, values: up},
				{series: `paxos_chat_has_quorum{job="${job}",instance="${id}"}`, values: quorum},
			]),
		),
		alert_rule_test: [
			{
				alertname: alert,
				eval_time: `${minutes}m`,
				exp_alerts: firing.map(job => ({
					exp_labels: {severity: 'critical', job},
					exp_annotations: annotations,
				})),
			},
		],
	});
	const tests = [
		scenario({'paxos-chat': [healthy, healthy, stopping], printer: [neverSeen]}, 8, []),
		scenario({'paxos-chat': [cutOff, stopping, stopping]}, 8, ['paxos-chat']),
		scenario({'paxos-chat': [stopping]}, 8, ['paxos-chat']),
		scenario({'paxos-chat': [stopping]}, 180, ['paxos-chat']),
		scenario({'paxos-chat': [healthy], 'paxos-chat-work': [stopping, stopping]}, 180, ['paxos-chat-work']),
		scenario({'paxos-chat': [healthy], 'paxos-chat-work': [neverSeen]}, 8, ['paxos-chat-work']),
		scenario({home: [healthy], work: [vanishing]}, 8, ['work']),
		scenario({work: [vanishing]}, 180, [undefined]),
	];
	const path = join(temporaryDirectory(), 'tests.json');
	writeFileSync(path, JSON.stringify({rule_files: [rules], tests}));
	const {status, stderr} = spawnSync('promtool', ['test', 'rules', path], {encoding: 'utf8'});
	expect({status, stderr: stderr.trim()}).toEqual({status: 0, stderr: ''});
});
