import {Client} from '../../source/chat/client/client.ts';
import type {ClientOptions} from '../../source/chat/client/client-options.ts';
import type {ConnectionStatus} from '../../source/chat/client/store/client-store.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {adviseWhenThrottled, clusterError} from '../cluster/advice.ts';
import {type Context, clientOptionsOf, timeoutMsOf} from '../cluster/context.ts';
import {untilShutdown} from '../shutdown.ts';

export const uncertainAtExit = 'exited before the message was acknowledged: it may or may not be in the chat';

/**
 * A client that follows the chat from now on, with the ways in which a program that prints lines can end
 * early.
 */
export class LineClient {
	readonly client: Client;
	readonly #context: Context;
	readonly #connected = Promise.withResolvers<void>();
	readonly #failure = Promise.withResolvers<never>();

	constructor(context: Context, options: Omit<ClientOptions, 'cluster'>) {
		const {flags} = context;
		this.#context = context;
		this.client = new Client({
			...clientOptionsOf(context),
			...options,
			withAmendments: true,
			readsCorrespondents: true,
			timeoutMs: timeoutMsOf(flags),
			waitsForSkips: flags.timeout === undefined,
			onConnectionStatus: status => this.#onStatus(status, options.onConnectionStatus),
			onMismatch: reason => this.#failure.reject(new UserError(reason, exitCodes.diverged)),
			onThrottled: adviseWhenThrottled,
			onTimeout: () => this.#giveUp(),
		});
	}

	/**
	 * Resolves with the exit code of `program`, or of a shutdown that comes first. Rejects with a UserError if
	 * the chat turns the user away, or if no replica is reached or nothing is acknowledged within the timeout.
	 */
	run(program: () => Promise<number>): Promise<number> {
		return Promise.race([program(), untilShutdown(), this.#failure.promise]);
	}

	/** The client's own timeout runs only while a request is pending. */
	untilConnected(): Promise<void> {
		return this.withTimeout(this.#connected.promise);
	}

	/** Ends the program if the timeout expires before the promise settles. */
	withTimeout<Result>(promise: Promise<Result>): Promise<Result> {
		const timer = this.startTimeout();
		return promise.finally(() => clearTimeout(timer));
	}

	/** Ends the program when the timeout expires, unless the timer is cleared. */
	startTimeout(): NodeJS.Timeout {
		return setTimeout(() => this.#giveUp(), timeoutMsOf(this.#context.flags));
	}

	close(): void {
		this.client.close(uncertainAtExit);
	}

	#onStatus(status: ConnectionStatus, listener: ClientOptions['onConnectionStatus']): void {
		if (status.isDenied) {
			this.#failure.reject(new UserError(status.description));
			return;
		}

		if (status.state !== 'connecting' && status.state !== 'offline') this.#connected.resolve();
		listener?.(status);
	}

	#giveUp(): void {
		const {wasReached, store} = this.client;
		const seconds = `${timeoutMsOf(this.#context.flags) / 1000} s`;
		const problem = wasReached
			? `nothing was acknowledged for ${seconds}`
			: `no replica was reached within ${seconds}`;
		this.#failure.reject(
			clusterError(`${problem} (${store.connection.description})`, wasReached, this.#context),
		);
	}
}
