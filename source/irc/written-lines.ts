import {addWarning, type Device, type LossWarning} from './devices.ts';
import type {IrcConnection} from './irc-connection.ts';

/**
 * Accounts for the lines that a device writes on one connection, which they may outlast. If any may be lost,
 * the device keeps a warning until one of its connections acknowledges it.
 */
export class WrittenLines {
	readonly #connection: IrcConnection;
	readonly #device: Device;
	readonly #save: () => void;
	/** The messages that await their results, oldest first. */
	readonly #pending = new Set<{readonly since: number}>();
	/** The warning that this connection has been sent. */
	#shown: LossWarning | undefined;
	#isReleased = false;

	constructor(connection: IrcConnection, device: Device, save: () => void) {
		this.#connection = connection;
		this.#device = device;
		this.#save = save;
		device.writers.add(this);
		connection.socket.once('close', this.#onSocketClosed);
	}

	/** A time, in Unix milliseconds, before which no line arrived whose outcome is still unknown. */
	get unsettledSince(): number {
		const [oldest] = this.#pending;
		return oldest?.since ?? this.#connection.inputSince;
	}

	/**
	 * Tracks the message in the line that is being handled. Call the returned function once its result has been
	 * reported to the connection, with the reason if it has failed.
	 */
	track(): (failure: string | undefined) => void {
		const message = {since: this.#connection.inputSince};
		this.#pending.add(message);
		return failure => {
			this.#pending.delete(message);
			if (failure !== undefined) {
				// The report stands in for the warning, unless that also covers other lines.
				const wasShown = this.#device.warning === this.#shown;
				this.warn(failure, message.since);
				if (wasShown) this.#shown = this.#device.warning;
				this.#connection.pings.onMessages();
			}

			this.#finishIfSettled();
		};
	}

	/** Records that the lines since a time may be lost, by default those that have not been handled. */
	warn(reason: string, since = this.#connection.inputSince): void {
		this.#device.warning = addWarning(this.#device.warning, reason, since);
		this.#save();
	}

	/** Sends the device's warning, unless the connection already has it. */
	showWarning(): void {
		const {warning} = this.#device;
		if (warning && warning !== this.#shown) this.#connection.deliverNotice(warning.text);
		this.#shown = warning;
	}

	/** Returns a callback to run once the client has received all output so far. */
	onPing(): () => void {
		const shown = this.#shown;
		return () => {
			if (this.#device.warning !== shown) return;
			this.#device.warning = undefined;
			this.#shown = undefined;
		};
	}

	/** Stops accounting for the connection's further input. */
	release(): void {
		this.#connection.socket.off('close', this.#onSocketClosed);
		this.#isReleased = true;
		this.#finishIfSettled();
	}

	readonly #onSocketClosed = (): void => {
		if (!this.#connection.hasHandledAll) this.warn('the connection was lost');
		this.release();
	};

	#finishIfSettled(): void {
		if (!this.#isReleased || this.#pending.size > 0) return;
		this.#device.writers.delete(this);
		this.#save();
	}
}
