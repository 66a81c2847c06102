import {execFileSync} from 'node:child_process';
import {mkdirSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {onCleanup} from './cleanup.ts';

/** Machines on one network, each with its own addresses and host names. */
export type Namespaces = {
	readonly addresses: readonly string[];
	/** Returns the prefix that makes a command run on the given machine. */
	commandPrefix(machine: number): readonly string[];
	unplug(machine: number): void;
	plugIn(machine: number): void;
	/** Replaces a machine's hosts file. The change also affects processes that are already running. */
	setHosts(machine: number, hosts: Readonly<Record<string, string>>): void;
	/** Changes a machine's IP address to the one ending in `lastByte`, and returns the new address. */
	renumber(machine: number, lastByte: number): string;
	/** Adds and returns an address that reaches a machine but is on none of its interfaces, as with 1:1 NAT. */
	addPublicAddress(machine: number): string;
	/** Limits both directions of a machine's link to a rate such as `20mbit`. */
	limitRate(machine: number, rate: string): void;
};

const ip = (...args: string[]) => execFileSync('ip', args, {stdio: ['ignore', 'ignore', 'pipe']});

/**
 * Creates one network namespace per host name, connected by a bridge. Returns undefined if that is not
 * permitted.
 */
export function createNamespaces(hostNames: readonly string[]): Namespaces | undefined {
	const prefix = `px${process.pid.toString(36)}`;
	const addressWith = (lastByte: number) => `10.213.${process.pid % 250}.${lastByte}`;
	const addresses = hostNames.map((_, machine) => addressWith(machine + 1));
	const machines = hostNames.map((_, machine) => machine);
	/** Returns the directory whose files `ip netns exec` mounts over those in /etc. */
	const settingsOf = (machine: number) => join('/etc/netns', `${prefix}n${machine}`);
	const setHosts: Namespaces['setHosts'] = (machine, hosts) => {
		const lines = Object.entries({localhost: '127.0.0.1', ...hosts}).map(
			([name, address]) => `${address} ${name}\n`,
		);
		writeFileSync(join(settingsOf(machine), 'hosts'), lines.join(''));
	};
	const remove = () => {
		for (const command of [
			...machines.map(machine => ['link', 'del', `${prefix}v${machine}`]),
			...machines.map(machine => ['netns', 'del', `${prefix}n${machine}`]),
			['link', 'del', `${prefix}b`],
		]) {
			try {
				ip(...command);
			} catch {
				// The link or namespace was never created.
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
			setHosts(machine, Object.fromEntries(hostNames.map((name, other) => [name, addresses[other]!])));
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
		plugIn: machine => void ip('link', 'set', `${prefix}v${machine}`, 'up'),
		setHosts,
		renumber(machine, lastByte) {
			ip('-n', `${prefix}n${machine}`, '-4', 'addr', 'flush', 'dev', 'eth0');
			ip('-n', `${prefix}n${machine}`, 'addr', 'add', `${addressWith(lastByte)}/24`, 'dev', 'eth0');
			return addressWith(lastByte);
		},
		addPublicAddress(machine) {
			const address = addressWith(machine + 101);
			ip('-n', `${prefix}n${machine}`, 'route', 'replace', 'local', address, 'dev', 'lo');
			return address;
		},
		limitRate(machine, rate) {
			const filter = ['root', 'tbf', 'rate', rate, 'burst', '64kb', 'latency', '50ms'];
			execFileSync('tc', ['qdisc', 'replace', 'dev', `${prefix}v${machine}`, ...filter]);
			execFileSync('tc', ['-n', `${prefix}n${machine}`, 'qdisc', 'replace', 'dev', 'eth0', ...filter]);
		},
	};
}
