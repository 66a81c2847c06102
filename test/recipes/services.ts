import {mkdirSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {shellQuote} from '../../source/common/platform.ts';
import {textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import type {Namespaces} from '../support/namespaces.ts';
import {Operator} from './operator.ts';

/**
 * Sets up service.sh for one replica on each host, under the unit of examples/systemd. The first host's
 * service has a cluster.json. Returns an operator, and `on`, which makes commands run in the operator's home
 * folder on a host.
 */
export function createServices(hosts: readonly string[], network: Namespaces) {
	const script = shellQuote(join(import.meta.dirname, 'service.sh'));
	const standIns = ['sudo', 'ssh', 'systemd-notify'].map(name => [name, `exec ${script} ${name} "$@"`]);
	const operator = new Operator(Object.fromEntries(standIns));
	const on = (host: string, commands: string) => `cd ${host}/operator && HOME=$PWD || exit\n${commands}`;
	const unit = textOf('examples/systemd/paxos-chat.service');
	for (const [id, host] of hosts.entries()) {
		const machine = join(operator.home, host);
		for (const user of ['operator', 'service']) mkdirSync(join(machine, user), {recursive: true});
		writeFileSync(join(machine, 'prefix'), network.commandPrefix(id).join(' '));
		writeFileSync(join(machine, 'unit'), unit.replace('PAXOS_CHAT_ID=0', `PAXOS_CHAT_ID=${id}`));
		onCleanup(() => operator.run(on(host, 'sudo systemctl stop paxos-chat')));
	}

	const replicas = hosts.map((_, id) => ({id, host: network.addresses[id], port: 7100}));
	writeFileSync(join(operator.home, hosts[0]!, 'service/cluster.json'), JSON.stringify({f: 1, replicas}));
	return {operator, on};
}
