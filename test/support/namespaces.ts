import {execFileSync} from 'node:child_process';
import {mkdirSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {onCleanup} from './cleanup.ts';

/** Machines on one network, each with its own addresses and host names. */
export type Namespaces = {
	readonly addresses: readonly string[];
	/** Prefix of a command that runs on a machine. */
	commandPrefix(machine: number): readonly string[];
	unplug(machine: number): void;
	/** Limits both directions of a machine's link to a rate such as `20mbit`. */
	limitRate(machine: number, rate: string): void;
};

const ip = (...args: string[]) => execFileSync('ip', args, {stdio: ['ignore', 'ignore', 'pipe']});

/** Creates a network namespace for each host name, and a bridge. Undefined if this user must not do that. */
export function createNamespaces(hostNames: readonly string[]): Namespaces | undefined {
	const prefix = `px${process.pid.toString(36)}`;
	const addresses = hostNames.map((_, machine) => `10.213.${process.pid % 250}.${machine + 1}`);
	const machines = hostNames.map((_, machine) => machine);
	/** `ip netns exec` puts the files of this directory over those of /etc. */
	const settingsOf = (machine: number) => join('/etc/netns', `${prefix}n${machine}`);
	const remove = () => {
		for (const command of [
			...machines.map(machine => ['link', 'del', `${prefix}v${machine}`]),
			...machines.map(machine => ['netns', 'del', `${prefix}n${machine}`]),
			['link', 'del', `${prefix}b`],
		]) {
			try {
				ip(...command);
			} catch {
				// It does not exist.
			}
		}

		for (const machine of machines) rmSync(settingsOf(machine), {recursive: true, force: true});
	};
	try {
		ip('link', 'add', `${prefix}b`, 'type', 'bridge');
		ip('link', 'set', `${prefix}b`, 'up');
		for (const machine of machines) {
			const name = `${prefix}n${machine}`;
			ip('netns', 'add', name);
			ip('link', 'add', `${prefix}v${machine}`, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
			ip('link', 'set', `${prefix}v${machine}`, 'master', `${prefix}b`, 'up');
			ip('-n', name, 'addr', 'add', `${addresses[machine]}/24`, 'dev', 'eth0');
			ip('-n', name, 'link', 'set', 'eth0', 'up');
			ip('-n', name, 'link', 'set', 'lo', 'up');
			mkdirSync(settingsOf(machine), {recursive: true});
			const hosts = [
				'127.0.0.1 localhost',
				...machines.map(other => `${addresses[other]} ${hostNames[other]}`),
			];
			writeFileSync(join(settingsOf(machine), 'hosts'), `${hosts.join('\n')}\n`);
		}
	} catch {
		remove();
		return undefined;
	}

	onCleanup(remove);
	return {
		addresses,
		commandPrefix: machine => ['ip', 'netns', 'exec', `${prefix}n${machine}`],
		unplug: machine => void ip('link', 'set', `${prefix}v${machine}`, 'down'),
		limitRate(machine, rate) {
			const filter = ['root', 'tbf', 'rate', rate, 'burst', '64kb', 'latency', '50ms'];
			execFileSync('tc', ['qdisc', 'replace', 'dev', `${prefix}v${machine}`, ...filter]);
			execFileSync('tc', ['-n', `${prefix}n${machine}`, 'qdisc', 'replace', 'dev', 'eth0', ...filter]);
		},
	};
}
