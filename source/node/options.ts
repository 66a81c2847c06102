import {isAsyncFunction} from 'node:util/types';
import {isLoopback} from '../common/local-address.ts';
import {toJson} from './to-json.ts';

/** The options of `startNode`. Commands, results and the state must be JSON-serializable. */
export type NodeOptions<Command, Result, State> = {
	/** The directory for the journal and snapshots. No other node or program may use it. */
	readonly directory: string;
	/**
	 * The `host:port` at which other nodes reach this one. It must not change for the lifetime of the
	 * directory.
	 */
	readonly address: string;
	/**
	 * The host to listen on, such as `0.0.0.0`.
	 * @default the host of `address`
	 */
	readonly bind?: string;
	/**
	 * Founds a cluster of one if the directory is empty. Set it only for the first start of the first node: if
	 * it stays set and the directory is lost, the node founds a second cluster.
	 */
	readonly found?: boolean;
	/**
	 * The addresses of existing members, for every node but the founder. Needed until the node has first caught
	 * up.
	 */
	readonly join?: readonly string[];
	/**
	 * The shared secret of the cluster; anyone who knows it can join. Required unless the node listens only on
	 * loopback.
	 */
	readonly secret?: string;
	/**
	 * Encrypts connections with TLS. All values are in PEM. `ca` is the authority that signed the certificates
	 * of all nodes, and defaults to `cert`, for nodes that share one certificate.
	 * @default no encryption
	 */
	readonly tls?: {readonly key: string; readonly cert: string; readonly ca?: string};
	/**
	 * Applies a command to the state, and returns the result for `submit`. Every node calls it with the same
	 * commands in the same order, so it must be synchronous and deterministic: no clock, file or random number.
	 * Use `context.time` for a timestamp that all nodes agree on, in Unix milliseconds.
	 *
	 * If it throws, the command fails on all nodes alike. Changes made before the throw are not rolled back, so
	 * validate first.
	 */
	apply(command: Command, context: {readonly slot: number; readonly time: number}): Result;
	/**
	 * Returns the whole state as plain JSON data, without Maps or Sets. The log is then truncated up to this
	 * point.
	 */
	snapshot(): State;
	/** Replaces the whole state with a result of `snapshot`, which may come from another node. */
	restore(state: State): void;
	/**
	 * The number of journal bytes after which a snapshot is taken. A large state raises it, up to 32 MiB.
	 * @default 16 MiB
	 */
	readonly snapshotBytes?: number;
	/**
	 * Receives log lines for the operator.
	 * @default `process.emitWarning`, which prints to stderr
	 */
	readonly log?: (line: string) => void;
	/**
	 * Called when the node has stopped permanently, for example because its disk failed or it was removed.
	 * @default throws the error, which ends the process
	 */
	readonly onStop?: (error: Error) => void;
};

/**
 * Throws a TypeError for options with which a node would lose data, be open to strangers, or wait forever.
 */
export function checkOptions(options: NodeOptions<never, unknown, unknown>): void {
	const {address, bind, found, join, secret} = options;
	if (found && join)
		throw new TypeError('`found` and `join` cannot be combined: a node either founds a cluster or joins one');
	for (const name of ['apply', 'snapshot', 'restore'] as const) {
		if (typeof options[name] !== 'function') throw new TypeError(`a node needs the function \`${name}\``);
		if (isAsyncFunction(options[name])) throw asyncError(name);
	}

	// Check `snapshot` now, because the first real call comes only after megabytes of commands.
	toJson([options.snapshot()], 'the result of `snapshot`');
	if (join && !Array.isArray(join)) throw new TypeError("`join` must be an array, such as ['HOST:PORT']");
	for (const other of join ?? []) parseAddress(other);
	const {host} = parseAddress(address);
	const reachable = [host, bind ?? host].find(each => !isLoopback(each));
	if (!secret && reachable !== undefined)
		throw new TypeError(
			`${reachable} can be reached from other machines: give all nodes the same \`secret\``,
		);
}

/**
 * Returns `result`, or throws a TypeError if it is a promise. Catches functions that are not declared
 * `async`.
 */
export function assertSynchronous<Result>(name: 'apply' | 'restore', result: Result): Result {
	if (typeof (result as Partial<PromiseLike<unknown>> | null)?.then === 'function') throw asyncError(name);
	return result;
}

const asyncError = (name: string): TypeError =>
	new TypeError(`\`${name}\` cannot be async: the next command follows as soon as it returns`);

/** Parses `host:port` or `[IPv6]:port`. Throws a TypeError for anything else. */
export function parseAddress(address: string): {readonly host: string; readonly port: number} {
	const [, host, port] =
		/^(?:\[([^\]]+)\]|[^:]+):(\d{1,5})$/.exec(typeof address === 'string' ? address : '') ?? [];
	if (port === undefined || Number(port) < 1 || Number(port) > 65_535)
		throw new TypeError(`an address must be HOST:PORT, not ${JSON.stringify(address)}`);
	return {host: host ?? address.slice(0, address.lastIndexOf(':')), port: Number(port)};
}
