import {formatAddress} from '../../../common/sockets/address.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import type {ClientErrorCode} from '../../client/client-error.ts';
import {connectTimeoutAfter, ReplicaConnection} from '../../client/connection/connection.ts';
import {isRefusal} from '../../client/connection/connection-failure.ts';
import {addressOf, type ClusterConfig} from '../../model/configuration/cluster.ts';
import {administratorHandshake} from '../../model/people/credentials.ts';
import {
	type CommandResult,
	type FaultCommand,
	isOperatorCommand,
	type OperatorCommand,
} from '../../model/protocol/events.ts';

/**
 * The result of an admin command. `isReached` is true if client and replica have authenticated each other.
 */
export type AdminCommandResult = CodedResult & {readonly isReached: boolean};

type CodedResult =
	| Extract<CommandResult, {ok: true}>
	| (Extract<CommandResult, {ok: false}> & {readonly code: ClientErrorCode});

export type AdminClientOptions = {
	/** The cluster configuration. It is read for every command, because replicas can be added and removed. */
	readonly cluster: ClusterConfig;
	/** The cluster secret, from DATA/secret. */
	readonly secret: Buffer;
	/** Returns the administrator's nick, which monitors show next to each command. */
	readonly nick: () => string;
	/** The timeout for connecting and executing a command, in milliseconds. Default: 10,000. */
	readonly timeoutMs?: number;
};

/**
 * Sends fault and operator commands, each over its own mutually authenticated connection. Commands are never
 * retried; if a result is lost, the monitor shows whether the command was executed.
 */
export class AdminClient {
	readonly #options: AdminClientOptions;
	readonly #pendingCommands = new Set<(result: CodedResult) => void>();
	#isClosed = false;

	constructor(options: AdminClientOptions) {
		this.#options = options;
	}

	/** Executes a command on replica `id`. Never rejects: errors are reported in the result. */
	execute(id: ReplicaId, command: FaultCommand | OperatorCommand): Promise<AdminCommandResult> {
		if (this.#isClosed)
			return Promise.resolve({ok: false, code: 'closed', reason: 'the client was closed', isReached: false});
		const {cluster, secret, nick, timeoutMs = 10_000} = this.#options;
		const address = addressOf(cluster, id);
		if (address === undefined) {
			const reason = `there is no replica ${id}; the replicas are ${cluster.replicas.map(replica => replica.id).join(' ')}`;
			return Promise.resolve({ok: false, code: 'invalid', reason, isReached: false});
		}

		return new Promise(resolve => {
			let isReached = false;
			const end = (result: CodedResult) => {
				clearTimeout(timer);
				this.#pendingCommands.delete(end);
				connection.close();
				resolve({...result, isReached});
			};
			const connection = new ReplicaConnection({
				address,
				// There is only one attempt, so use the longest connect timeout.
				connectTimeoutMs: Math.min(timeoutMs, connectTimeoutAfter(Number.POSITIVE_INFINITY)),
				...administratorHandshake(secret, address.certificate),
				onWelcome: ({hasFaultInjection}) => {
					isReached = true;
					if (hasFaultInjection || isOperatorCommand(command))
						connection.emit('faultCommand', {...command, by: nick()});
					else
						end({
							ok: false,
							code: 'refused',
							reason: `replica ${id} does not accept fault commands: start it with --faults`,
						});
				},
				onServerEvent: event => {
					if (event.name === 'commandResult')
						end(event.data.ok ? event.data : {...event.data, code: 'refused'});
				},
				onClosed: failure => {
					const {kind, reason} = failure;
					const code = isRefusal(failure) || kind === 'otherSecret' ? 'denied' : 'unanswered';
					// A replica that kills itself cannot send a result.
					if (isReached && command.kind === 'kill') end({ok: true});
					else if (command.kind === 'kill' && kind === 'notRunning')
						end({ok: false, code, reason: `r${id} is already down (${formatAddress(address)} refused)`});
					else end({ok: false, code, reason: `replica ${id} (${formatAddress(address)}): ${reason}`});
				},
			});
			this.#pendingCommands.add(end);
			const timer = setTimeout(() => {
				if (!isReached) {
					connection.timeOut();
					return;
				}

				const target = `replica ${id} (${formatAddress(address)})`;
				end({
					ok: false,
					code: 'unanswered',
					reason: `${target} sent no result within ${timeoutMs} ms; see the monitor`,
				});
			}, timeoutMs);
		});
	}

	/** Fails all pending and future commands. The replicas may still execute the pending ones. */
	close(): void {
		this.#isClosed = true;
		for (const end of this.#pendingCommands)
			end({ok: false, code: 'closed', reason: 'closed before the result arrived; see the monitor'});
	}
}
