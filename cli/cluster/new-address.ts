import {randomUUID} from 'node:crypto';
import {once} from 'node:events';
import {createServer} from 'node:net';
import {addAbortSignal} from 'node:stream';
import {text} from 'node:stream/consumers';
import type {ClusterConfig, ReplicaAddress} from '../../source/chat/model/configuration/cluster.ts';
import {UsageError, UserError} from '../../source/common/errors.ts';
import {type Address, formatAddress} from '../../source/common/sockets/address.ts';
import {connectDirectly, withStepTimeout} from '../../source/common/sockets/connect.ts';
import {isLoopback} from '../../source/common/sockets/local-address.ts';
import {codeOf} from '../../source/common/system-errors.ts';
import {probe} from './cluster-probe.ts';

const timeoutMs = 4000;

/** Connects as a replica would, without a proxy. */
const connect = (address: Address) =>
	withStepTimeout(timeoutMs, control => connectDirectly(address, control));

/**
 * Throws a UserError if a new replica could not work at this address. A closed port is fine, because the
 * replica is not running yet. With `force`, an unreachable machine only causes a warning.
 */
export async function checkNewAddress(
	address: ReplicaAddress,
	{replicas}: ClusterConfig,
	force: boolean,
	report: (line: string) => void,
): Promise<void> {
	const name = formatAddress(address);
	if (isLoopback(address.host) && !replicas.every(({host}) => isLoopback(host)))
		throw new UsageError(
			`${name}: other machines cannot reach a loopback address; use the name of the machine`,
		);
	const code = await connect(address).then(socket => {
		socket.destroy();
		return 'connected';
	}, codeOf);
	if (code === 'ECONNREFUSED') return;
	if (code === 'connected') {
		const id = (await probe(address)).challenge?.id;
		const user = id === undefined ? 'this address is in use' : `this address is in use by r${id}`;
		throw new UserError(`${name}: ${user}; choose another one`);
	}

	const problem =
		code === 'ENOTFOUND' || code === 'EAI_AGAIN'
			? 'the name does not resolve'
			: 'the machine is not responding';
	if (!force)
		throw new UserError(
			`${name}: ${problem}; nothing was changed: correct it, or repeat the command with --force`,
		);
	report(`${name}: ${problem}; adding it anyway`);
}

/**
 * Resolves with true if connections to this address reach this machine. Briefly listens on the port and
 * connects to itself, because the list of network interfaces is unreliable behind NAT or in a container.
 */
export async function isOwnAddress({host, port}: Pick<ReplicaAddress, 'host' | 'port'>): Promise<boolean> {
	if (isLoopback(host)) return true;
	const token = randomUUID();
	const server = createServer(socket => socket.on('error', () => {}).end(token));
	try {
		await once(server.listen(port), 'listening');
		const socket = await connect({host, port});
		return (await text(addAbortSignal(AbortSignal.timeout(timeoutMs), socket))) === token;
	} catch {
		return false;
	} finally {
		server.close();
	}
}
