import {connect, type Socket} from 'node:net';
import {connect as connectEncrypted} from 'node:tls';
import {until} from '../chat/client/fake-replica.ts';
import {onCleanup} from '../support/cleanup.ts';

/** An IRC client that sends and collects lines. */
export class TestIrcClient {
	readonly socket: Socket;
	text = '';
	/** Set to false to simulate a dead connection. */
	answersPings = true;
	#partialLine = '';

	constructor(port: number, isEncrypted = false) {
		this.socket = isEncrypted
			? connectEncrypted({port, host: '127.0.0.1', rejectUnauthorized: false})
			: connect(port, '127.0.0.1');
		this.socket.setEncoding('utf8').on('data', (data: string) => {
			this.text += data;
			const lines = (this.#partialLine + data).split('\r\n');
			this.#partialLine = lines.pop()!;
			if (!this.answersPings || !this.socket.writable) return;
			for (const line of lines) if (line.startsWith('PING ')) this.send(line.replace('PING', 'PONG'));
		});
		this.socket.on('error', () => {});
		onCleanup(() => this.socket.destroy());
	}

	send(...lines: readonly string[]): void {
		this.socket.write(lines.map(line => `${line}\r\n`).join(''));
	}

	async waitFor(pattern: RegExp): Promise<void> {
		await until(`${pattern} arrives`, () => pattern.test(this.text)).catch((error: Error) => {
			throw new Error(`${error.message}; received:\n${this.text}`);
		});
	}

	async join(nick: string): Promise<this> {
		this.send(`NICK ${nick}`, 'USER u 0 * :Real Name', 'JOIN #main');
		await this.waitFor(/ 366 .*\r\n/);
		return this;
	}
}
