import {isAsyncFunction} from 'node:util/types';
import {isLoopback} from '../common/local-address.ts';
import {toJson} from './to-json.ts';

/** What `startNode` needs. Commands, results and the state are data that JSON can carry. */
export type NodeOptions<Command, Result, State> = {
	/** The journal and the snapshots are here. It belongs to this node alone. */
	readonly directory: string;
	/** `host:port`, by which the other nodes reach this one. It stays the same for as long as the directory is used. */
	readonly address: string;
	/**
	 * Where to listen, if that is not the host of `address`, such as `0.0.0.0`.
	 * @default the host of `address`
	 */
	readonly bind?: string;
	/**
	 * True for the first start of the first node: an empty directory becomes a cluster of one. Leave it out later: if the directory was
	 * lost, the node would begin another cluster.
	 */
	readonly found?: boolean;
	/** For all others: the addresses of some members. Needed until the node has caught up for the first time. */
	readonly join?: readonly string[];
	/**
	 * The same on all nodes: who knows it can take part. Only nodes that listen on `localhost` can do without.
	 */
	readonly secret?: string;
	/**
	 * In PEM, the same authority on all nodes: encrypts the connections. `ca`: what has signed the certificates.
	 * @default no encryption; `ca`: `cert`, if all nodes use the same certificate
	 */
	readonly tls?: {readonly key: string; readonly cert: string; readonly ca?: string};
	/**
	 * Changes the state, and returns the result for `submit`. Every node calls it for the same commands in the same order, and must
	 * come to the same state and the same result. So it must not read a clock, a file or a random number. `context.time` is a clock
	 * that all nodes agree on, in Unix milliseconds.
	 *
	 * If it throws, the command has failed, on all nodes alike. What it had changed before stays, so check first, then change.
	 */
	apply(command: Command, context: {readonly slot: number; readonly time: number}): Result;
	/** The whole state, without Maps and Sets. The log is shortened up to here. */
	snapshot(): State;
	/** Replaces the whole state by what `snapshot` has returned, perhaps on another node. */
	restore(state: State): void;
	/**
	 * How many bytes of log lead to a new snapshot.
	 * @default 16 MiB
	 */
	readonly snapshotBytes?: number;
	/**
	 * Takes a line for the operator.
	 * @default a warning of the process, on stderr
	 */
	readonly log?: (line: string) => void;
	/**
	 * The node has stopped for good, because its disk has failed, or because it was removed.
	 * @default throws the error, which ends the process
	 */
	readonly onStop?: (error: Error) => void;
};

/** Throws a TypeError for options with which a node would lose data, be open to strangers, or wait for ever. */
export function checkOptions(options: NodeOptions<never, unknown, unknown>): void {
	const {address, bind, found, join, secret} = options;
	if (found && join) throw new TypeError('a node either founds a cluster or joins one');
	for (const name of ['apply', 'snapshot', 'restore'] as const) {
		if (typeof options[name] !== 'function') throw new TypeError(`a node needs the function \`${name}\``);
		if (isAsyncFunction(options[name])) throw asyncError(name);
	}

	// Check the snapshot at the start: the first real one comes only after megabytes of commands.
	toJson([options.snapshot()], 'the result of `snapshot`');
	if (join && !Array.isArray(join)) throw new TypeError("`join` is a list, such as ['HOST:PORT']");
	for (const other of join ?? []) parseAddress(other);
	const {host} = parseAddress(address);
	const reachable = [host, bind ?? host].find(each => !isLoopback(each));
	if (!secret && reachable !== undefined)
		throw new TypeError(
			`${reachable} can be reached from other machines: give all nodes the same \`secret\``,
		);
}

/** Returns what a function of the state machine has returned, and throws a TypeError for a promise. Only a call shows that. */
export function refusePromise<Result>(name: 'apply' | 'restore', result: Result): Result {
	if (typeof (result as Partial<PromiseLike<unknown>> | null)?.then === 'function') throw asyncError(name);
	return result;
}

const asyncError = (name: string): TypeError =>
	new TypeError(`\`${name}\` cannot be async: the next command follows as soon as it returns`);

/** Throws an error that says what is wrong. */
export function parseAddress(address: string): {readonly host: string; readonly port: number} {
	const [, host, port] =
		/^(?:\[([^\]]+)\]|[^:]+):(\d{1,5})$/.exec(typeof address === 'string' ? address : '') ?? [];
	if (port === undefined || Number(port) < 1 || Number(port) > 65_535)
		throw new TypeError(`an address is HOST:PORT, not ${JSON.stringify(address)}`);
	return {host: host ?? address.slice(0, address.lastIndexOf(':')), port: Number(port)};
}
