import {isAsyncFunction, isPromise} from 'node:util/types';
import {isCount} from '../common/checks.ts';
import {isLoopback} from '../common/sockets/local-address.ts';
import {suggestion} from '../common/text/suggestion.ts';
import {serialize} from './encoding/serialization.ts';
import type {NodeError, NodeStatus} from './types.ts';
import {versionsOf} from './versions.ts';

/** The second argument of `apply`, and the third of `upgrade`. It is the same on all nodes. */
export type ApplyContext = {
	/** The position in the log. It never decreases within a generation, but several commands may share it. */
	readonly slot: number;
	/**
	 * The leader's clock in Unix milliseconds, or the median of the members' clocks if the leader's is more
	 * than ten seconds off. It may go back, for example when the leader changes.
	 */
	readonly time: number;
	/** 0 in a new cluster. `recoverCluster` raises it to the time of the recovery, in Unix milliseconds. */
	readonly generation: number;
	/** The version of the state machine in this slot. A replayed command gets the version that it had then. */
	readonly version: number;
};

/** The argument of `onApplied`. */
export type AppliedEvent<Command, Result> =
	| (ApplyContext & {
			readonly type: 'command';
			readonly command: Command;
			/**
			 * True if the command comes from this node's own log at its start, so an earlier run may have seen it.
			 * False is no proof that it is new: after a crash, the node may learn its last commands again.
			 * True is no proof that it was reported, because the earlier run may have crashed first.
			 */
			readonly isReplayed: boolean;
	  } & (
				| {readonly result: Result; readonly error?: undefined}
				| {readonly result?: undefined; readonly error: NodeError}
			))
	/** The version has been raised from `from` to `version`, and `upgrade` may have changed the state. */
	| (ApplyContext & {readonly type: 'upgrade'; readonly from: number; readonly isReplayed: boolean})
	/**
	 * A snapshot has replaced the state. The commands up to `slot` that were not reported yet never will be.
	 */
	| {readonly type: 'snapshot'; readonly slot: number};

/**
 * The options of `startNode`. Commands, results and the state may hold plain objects, arrays, Maps, Sets,
 * Dates, binary data and all primitives except symbols. Functions, promises, class instances, the key
 * `__proto__` and more than 500 levels of nesting, as in a linked list, are rejected. Non-enumerable
 * properties, extra array properties and `lastIndex` are dropped, and binary views no longer share memory.
 *
 * A property that resembles an unset option, such as `ssl` or `secert`, is refused. Other properties are
 * yours to use.
 */
export type NodeOptions<Command, Result, State> = {
	/**
	 * The directory for the journal and snapshots. No other node or program may use it. A relative path is
	 * resolved once, at the call.
	 */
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
	 * Bootstraps a new single-node cluster if the directory is empty. Set it only for the first start of the
	 * first node. The node first listens for three seconds (one on loopback), and refuses if the members of a
	 * cluster dial it.
	 */
	readonly found?: boolean;
	/**
	 * The addresses of existing members. Every node except the first needs them for its first start. Later,
	 * they help the node find members that joined while it was down or cut off. A new node replaces the member
	 * that has its address only if it answers at that address itself.
	 */
	readonly join?: readonly string[];
	/**
	 * The shared secret of the cluster; anyone who knows it can join. It is never transmitted. It must be
	 * random, and have at least 32 characters. Required unless the node listens only on loopback, and also on
	 * Windows or without a writable home directory. To change it, restart all nodes together.
	 * @default a key that only this account can read
	 */
	readonly secret?: string;
	/**
	 * Your own TLS key and certificate, in PEM. `ca` is the authority that signed the certificates of all
	 * nodes, and defaults to `cert`, for nodes that share one certificate. Every certificate that `ca` has
	 * signed is accepted, whatever its name, so that authority must sign only this cluster's nodes.
	 * @default a key that is derived from the secret
	 */
	readonly tls?: {readonly key: string; readonly cert: string; readonly ca?: string};
	/**
	 * Applies a command to the state, and returns the result for `submit`. Every node calls it with the same
	 * commands in the same order, so it must be synchronous and deterministic: no clock, file or random number.
	 * At every start it is called again for the commands since the last snapshot.
	 *
	 * If it throws, the command fails on all nodes alike. Changes made before the throw are not rolled back, so
	 * validate first.
	 */
	apply(command: Command, context: ApplyContext): Result;
	/**
	 * Returns the whole state, of up to 500 MB when serialized; the node warns at 250 MB. The log is then
	 * truncated up to this point. If a snapshot fails, the node logs why and continues until its log reaches 64
	 * MiB.
	 *
	 * Serializing blocks the process, which is logged if it takes over half a second. It is fast for
	 * primitives, plain objects, arrays without holes, Maps, Sets, Dates, Buffers, typed arrays and DataViews.
	 * With any other value, such as an object without a prototype, a `RegExp` or a bare `ArrayBuffer`, the
	 * whole state is written as text, as is one that consists mostly of repeated long strings. That takes over
	 * ten times the time and memory, may change the leader, and is limited to 16 million distinct values.
	 *
	 * Running out of memory ends the process, and does so again after a restart. Nothing is lost: restart the
	 * nodes with a larger heap.
	 *
	 * Nodes on different versions of Node read each other's snapshots, unless `apply` has stored a value that
	 * the reader's version lacks.
	 */
	snapshot(): State;
	/**
	 * Replaces the whole state with a result of `snapshot`, which may come from another node. After every start
	 * it is called before `apply`. `version` was in effect when the snapshot was taken.
	 */
	restore(state: State, context: {readonly version: number}): void;
	/**
	 * The latest version of the state machine that this code implements. Increase it whenever a command is new
	 * or gets a different effect or result, or the state a different shape, and keep the earlier behavior for
	 * earlier values of `ApplyContext.version`. A new cluster starts at this version. An existing one moves to
	 * it once every member implements it, and can never move back.
	 *
	 * A node refuses to start or join if its code lacks the version in effect, or a handler for a known type.
	 * It also records a hash of its results in `node/results`, and refuses to start if the replay differs; go
	 * back to the old code in that case. That check misses a change that only affects commands before the last
	 * snapshot or after the last record, or one that no result shows, such as a new shape of the state or a new
	 * error message. If `apply` was not deterministic, no code can reproduce the record, and deleting the file
	 * accepts whatever the replay computes.
	 * @default 1
	 */
	readonly version?: number;
	/**
	 * The oldest version whose behavior this code still has. The node refuses an older snapshot, backup or
	 * cluster, so raise it only once every node has a snapshot of that version.
	 * @default 1
	 */
	readonly oldestVersion?: number;
	/**
	 * Converts the state when the version is raised, possibly by several versions at once. Like `apply`, it
	 * runs on every node at the same point in the log, is replayed, and must be synchronous and deterministic.
	 * If it throws, every node stops. Nothing acknowledged is lost then: deploy corrected code.
	 *
	 * The node keeps the state from just before the upgrade in `node/before-version-N` until the next upgrade,
	 * unless its `snapshot` failed, or it skipped the upgrade by restoring a peer's snapshot. That file still
	 * holds data that was deleted later, and you may remove it at any time.
	 */
	upgrade?(from: number, to: number, context: ApplyContext): void;
	/**
	 * The number of journal bytes after which a snapshot is taken. A large state raises it, up to 32 MiB. A
	 * snapshot is also taken after about 100 starts without one.
	 * @default 16 MiB
	 */
	readonly snapshotBytes?: number;
	/**
	 * The limit on the total size of pending commands, including 1 KiB of overhead for each. Beyond the limit,
	 * `submit` rejects with `QUEUE_FULL`.
	 * @default 256 MiB
	 */
	readonly queueBytes?: number;
	/**
	 * Aborts startup, which may otherwise keep waiting for a member to respond. Has no effect once the node has
	 * started. The error's `outcome` says whether this start has made the node a member.
	 */
	readonly signal?: AbortSignal;
	/**
	 * Receives log lines for the operator. The node waits while it runs, and a write to a paused terminal
	 * blocks.
	 * @default `process.emitWarning`, which prints to stderr
	 */
	readonly log?: (line: string) => void;
	/**
	 * Called, in log order, after each command, upgrade or `restore` on this node. It is the place for side
	 * effects: it runs in a later turn of the event loop and only once `startNode` has resolved, gets copies,
	 * and may call the node. The state may already be further ahead. An exception or a rejection is only
	 * logged.
	 */
	onApplied?(event: NoInfer<AppliedEvent<Command, Result>>): unknown;
	/**
	 * Called with the result of `status` after the start, and whenever the leader, the quorum, the version or
	 * the members have changed, including by a stop. An exception or a rejection is only logged.
	 */
	onStatus?(status: NodeStatus): unknown;
	/**
	 * Called when the node has stopped permanently, for example because its disk failed or it was removed.
	 * @default throws the error, which ends the process
	 */
	readonly onStop?: (error: Error) => void;
};

/** The options of `recoverCluster`: the startup options of the new cluster's first node, plus `from`. */
export type RecoveryOptions<Command, Result, State> = NodeOptions<Command, Result, State> & {
	/**
	 * A file that `backup` has written, or the directory of a surviving node, which must not be running. Its
	 * log is not changed, but the directory is locked and made private, so it must be writable. To undo an
	 * upgrade, pass its file `node/before-version-N`.
	 */
	readonly from: string;
};

const minSecretLength = 32;

const optionNames = Object.keys({
	directory: true,
	address: true,
	bind: true,
	found: true,
	join: true,
	secret: true,
	tls: true,
	apply: true,
	snapshot: true,
	restore: true,
	version: true,
	oldestVersion: true,
	upgrade: true,
	snapshotBytes: true,
	queueBytes: true,
	signal: true,
	log: true,
	onApplied: true,
	onStatus: true,
	onStop: true,
} satisfies Record<keyof NodeOptions<never, unknown, never>, true>);

/**
 * Throws a TypeError for a property that resembles an option which is not set. Other properties are allowed,
 * because the options may be the application's own object, with fields such as `kind` or `queue`.
 */
function refuseMisspellings(options: object, names: readonly string[]): void {
	const unset = names.filter(name => !(name in options));
	for (const given of Object.keys(options).filter(key => !names.includes(key))) {
		const word = given.toLowerCase().replace(/^ssl$/, 'tls');
		const similar = unset.filter(name => name[0] === word[0] && Math.abs(name.length - word.length) <= 2);
		const question = suggestion(word, similar);
		if (question) throw new TypeError(`\`${given}\` is not an option${question}`);
	}
}

/**
 * Throws a TypeError for options with which a node would lose data, be exposed without a secret, or wait
 * forever. Calls none of the application's functions.
 */
export function checkOptions<Command, Result, State>(options: NodeOptions<Command, Result, State>): void {
	const {found, join, secret, tls} = options;
	refuseMisspellings(options, optionNames);
	checkPath('directory', options.directory);
	// A promise would become the secret `[object Promise]`, and the string 'false' would found a second
	// cluster.
	if (secret !== undefined && typeof secret !== 'string')
		throw new TypeError("`secret` must be a string: await a promise, and read a file as 'utf8'");
	if (secret !== undefined && secret.length < minSecretLength)
		throw new TypeError(
			`\`secret\` must have at least ${minSecretLength} characters: give all nodes the same \`secret\`, such as one from \`openssl rand -hex 32\``,
		);
	if (found !== undefined && typeof found !== 'boolean') throw new TypeError('`found` must be true or false');
	if (tls !== undefined && !(tls?.key?.length && tls.cert?.length))
		throw new TypeError('`tls` must have a `key` and a `cert` in PEM, or be left out');
	if (tls) refuseMisspellings(tls, ['ca']);
	if (found && join)
		throw new TypeError('`found` and `join` cannot be combined: a node either founds a cluster or joins one');
	for (const name of ['apply', 'snapshot', 'restore'] as const) {
		if (typeof options[name] !== 'function') throw new TypeError(`a node needs the function \`${name}\``);
		refuseAsync(`\`${name}\``, options[name]);
	}

	checkVersions(options);
	for (const name of ['onApplied', 'onStatus', 'onStop', 'log'] as const)
		if (options[name] !== undefined && typeof options[name] !== 'function')
			throw new TypeError(`\`${name}\` must be a function`);
	for (const name of ['snapshotBytes', 'queueBytes'] as const) {
		const bytes = options[name];
		if (bytes !== undefined && !(bytes > 0)) throw new TypeError(`\`${name}\` must be a positive number`);
	}

	if (join && !Array.isArray(join)) throw new TypeError("`join` must be an array, such as ['HOST:PORT']");
	for (const other of join ?? []) parseAddress(other);
	const {host} = parseAddress(options.address);
	const reachable = [host, options.bind ?? host].find(each => !isLoopback(each));
	if (!secret && reachable !== undefined)
		throw new TypeError(
			`${reachable} can be reached from other machines: give all nodes the same \`secret\``,
		);
}

/** Throws a TypeError unless the argument `name` is a path. An empty one would mean the working directory. */
export function checkPath(name: string, path: unknown): void {
	if (typeof path !== 'string' || path === '') throw new TypeError(`\`${name}\` must be a path`);
}

/** Throws if `snapshot` fails, which would otherwise show only after megabytes of commands. */
export function checkSnapshot(options: {snapshot(): unknown}): void {
	serialize(options.snapshot(), 'the result of `snapshot`');
}

function checkVersions<Command, Result, State>(options: NodeOptions<Command, Result, State>): void {
	const {oldest, latest} = versionsOf(options);
	if (!isCount(latest) || latest < 1) throw new TypeError('`version` must be a positive integer');
	if (!isCount(oldest) || oldest < 1 || oldest > latest)
		throw new TypeError(`\`oldestVersion\` must be an integer from 1 to \`version\`, which is ${latest}`);
	if (options.upgrade !== undefined && typeof options.upgrade !== 'function')
		throw new TypeError('`upgrade` must be a function');
	refuseAsync('`upgrade`', options.upgrade);
}

/** Throws a TypeError if a function of the state machine is declared `async`. `subject` names it. */
export function refuseAsync(subject: string, candidate: unknown): void {
	if (isAsyncFunction(candidate)) throw asyncError(subject);
}

/** Throws a TypeError if `result` is a promise, as from a function that is not declared `async`. */
export function assertSynchronous<Result>(name: 'apply' | 'restore' | 'upgrade', result: Result): Result {
	if (typeof (result as Partial<PromiseLike<unknown>> | null)?.then !== 'function') return result;
	// An unhandled rejection would end the process, on every node and at every replay.
	if (isPromise(result)) result.catch(() => {});
	throw asyncError(`\`${name}\``);
}

const asyncError = (subject: string): TypeError =>
	new TypeError(`${subject} cannot be async: the next command is applied as soon as it returns`);

const addressPattern = /^(?:\[(?<ipv6>[^\]]+)\]|(?<name>[^:]+)):(?<port>\d{1,5})$/;

/** Returns true for `host:port` and `[IPv6]:port`. */
export function isAddress(address: unknown): address is string {
	const port = typeof address === 'string' ? Number(addressPattern.exec(address)?.groups?.port) : 0;
	return port >= 1 && port <= 65_535;
}

/** Splits an address into its host and port. Throws a TypeError unless `isAddress` accepts it. */
export function parseAddress(address: string): {readonly host: string; readonly port: number} {
	if (!isAddress(address))
		throw new TypeError(`an address must be HOST:PORT, not ${JSON.stringify(address)}`);
	const {ipv6, name, port} = addressPattern.exec(address)!.groups!;
	return {host: ipv6 ?? name!, port: Number(port)};
}
