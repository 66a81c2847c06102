import {toError} from '../../common/errors.ts';
import type {Guard} from '../state-machine.ts';

/** Whether a replica has stopped. The first error is final: nothing is sent or acknowledged after it. */
export class Lifecycle {
	isStopped = false;
	hasFailed = false;
	readonly #failure = Promise.withResolvers<Error>();
	/** Resolves with the error that has stopped the replica. Stays pending after a normal stop. */
	readonly failure = this.#failure.promise;

	readonly fail = (error: unknown): void => this.failWith(toError(error));

	/** Stops at once. Given a promise, which must not reject, `failure` resolves only when that does. */
	failWith(error: Error | Promise<Error>): void {
		if (this.isStopped) return;
		this.isStopped = true;
		this.hasFailed = true;
		this.#failure.resolve(error);
	}

	readonly guard: Guard =
		run =>
		(...args) => {
			if (this.isStopped) return;
			try {
				run(...args);
			} catch (error) {
				this.fail(error);
			}
		};
}
