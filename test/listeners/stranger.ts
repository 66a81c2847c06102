import {connect, type Socket} from 'node:net';
import {connect as connectEncrypted} from 'node:tls';
import {onCleanup} from '../support/cleanup.ts';
import {pollUntil} from '../support/wait.ts';

/** One message of a handshake, with one character per byte, and the answer that it gets. */
export type Step = {readonly bytes: string; readonly answer: RegExp};

export type Port = {readonly port: number; readonly isEncrypted: boolean};

/** A connection that sends raw bytes and has no valid credentials. */
export class Stranger {
	received = '';
	readonly #tcp: Socket;
	readonly #stream: Socket;

	constructor({port, isEncrypted}: Port, {allowHalfOpen = false} = {}) {
		this.#tcp = connect({host: '127.0.0.1', port, noDelay: true, allowHalfOpen}).on('error', () => {});
		this.#stream = isEncrypted ? connectEncrypted({socket: this.#tcp, rejectUnauthorized: false}) : this.#tcp;
		this.#stream.on('error', () => {});
		this.#stream.setEncoding('latin1').on('data', text => {
			this.received += text;
		});
		onCleanup(() => this.#stream.destroy());
	}

	send(bytes: string): Promise<void> {
		return new Promise(resolve => this.#stream.write(bytes, 'latin1', () => resolve()));
	}

	/** Sends each step and waits for its answer, or for the listener to hang up. */
	async follow(steps: readonly Step[]): Promise<void> {
		for (const {bytes, answer} of steps) {
			const start = this.received.length;
			await this.send(bytes);
			await pollUntil(
				() => this.#isDismissed || answer.test(this.received.slice(start)),
				() => `${answer} in ${this.received}`,
			);
		}
	}

	/** Sends four bytes per second. */
	trickle(bytes: string): void {
		let sent = 0;
		const timer = setInterval(() => void this.send(bytes.charAt(sent++)), 250);
		onCleanup(() => clearInterval(timer));
	}

	/** Closes this side of the connection, and waits until the listener has read everything or hung up. */
	async leave(): Promise<void> {
		this.#stream.end();
		await this.closed();
	}

	reset(): void {
		if (!this.#tcp.destroyed) this.#tcp.resetAndDestroy();
	}

	get isClosed(): boolean {
		return this.#stream.destroyed;
	}

	closed(): Promise<void> {
		return pollUntil(
			() => this.#stream.destroyed,
			() => `the listener to hang up after: ${this.received}`,
		);
	}

	/** Whether the listener has closed the connection, or sent an empty WebSocket close frame. */
	get #isDismissed(): boolean {
		return this.#stream.destroyed || this.received.endsWith('\x88\0');
	}
}

/** Encodes a WebSocket frame of less than 64 KiB. By default, it is a complete text message. */
export function frame(text: string, firstByte = 0x81): string {
	const {length} = text;
	const size = length < 126 ? [128 + length] : [254, length >> 8, length & 255];
	return String.fromCharCode(firstByte, ...size, 0, 0, 0, 0) + text;
}

export const httpRequest = (line: string, ...headers: readonly string[]): string =>
	[line, 'Host: localhost', ...headers, '\r\n'].join('\r\n');
