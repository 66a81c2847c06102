import {appendFileSync, readFileSync} from 'node:fs';
import {delimiter, join, resolve} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {loadRoom} from '../../chat/model/state/rooms.ts';
import {pathExists} from '../../common/files/regular-file.ts';
import {attempt} from '../../common/system-errors.ts';
import type {Operation} from '../../load/operation-log.ts';
import type {ClusterFiles} from './cluster-files.ts';
import {expect} from './expectations.ts';
import type {Programs} from './programs.ts';
import type {ScenarioCluster, Witness} from './scenario-cluster.ts';

const host = '127.0.0.1';

/**
 * Observes the chat through ii, a third-party IRC client that logs everything it receives to files. It
 * connects through `paxos-chat irc`, and so shows what users of an ordinary client see while replicas fail.
 */
export class IrcWitness implements Witness {
	readonly #directory: string;
	#hasJoined = false;

	/** Starts the gateway and ii, and waits until ii has joined; undefined if ii is not installed. */
	static async start(
		cluster: ScenarioCluster & {readonly files: ClusterFiles; readonly programs: Programs},
	): Promise<IrcWitness | undefined> {
		const isInstalled = (process.env.PATH ?? '')
			.split(delimiter)
			.some(folder => attempt(() => pathExists(join(folder, 'ii'))));
		if (!isInstalled) return undefined;
		const witness = new IrcWitness(resolve(cluster.files.directory, 'irc'), cluster.programs);
		await cluster.waitUntil('an IRC client has joined', () => witness.#isListening, {seconds: 30});
		return witness;
	}

	private constructor(directory: string, programs: Programs) {
		this.#directory = directory;
		let isStarted = false;
		programs.startCommand(['irc', '--listen', `${host}:0`], {
			// Keep the gateway's state in the cluster's directory, so that it is deleted with the cluster.
			environment: {XDG_DATA_HOME: directory},
			onLine(line) {
				const port = /port (\d+)/.exec(line)?.[1];
				if (port === undefined || isStarted) return;
				isStarted = true;
				// Only on Linux does the gateway recognize its own account without a password.
				const password = readFileSync(join(directory, 'paxos-chat', 'identity'), 'utf8').trim();
				programs.start('ii', ['ii', '-i', directory, '-s', host, '-p', port, '-n', 'ii', '-k', 'IIPASS'], {
					environment: {IIPASS: password},
				});
			},
		});
	}

	/** True once ii has joined the load's room. Polling this also sends the join command after the welcome. */
	get #isListening(): boolean {
		if (!this.#hasJoined && this.#read('out').includes('Welcome')) {
			appendFileSync(join(this.#directory, host, 'in'), `/j ${loadRoom}\n`);
			this.#hasJoined = true;
		}

		return this.#read(loadRoom, 'out').includes('joined');
	}

	/** Asserts that ii has each message acknowledged since it joined, exactly once and in log order. */
	async expectMessages(cluster: ScenarioCluster, operations: readonly Operation[]): Promise<void> {
		const written = operations
			.filter(({status}) => status === 'ok')
			.sort((one, other) => one.position! - other.position!)
			.map(({text}) => text);
		const read = () => this.#read(loadRoom, 'out');
		await cluster.waitUntil(
			'the IRC client has received the last message',
			() => read().includes(`> ${written.at(-1)}\n`),
			{progress: () => read().length},
		);
		// Wait until the output stops growing, so that late duplicates are noticed.
		for (let length = -1; length !== read().length; await sleep(1000)) length = read().length;
		const received = Array.from(read().matchAll(/^\d+ <\[client-\d+\]> (.*)$/gm), match => match[1]!);
		const expected = written.slice(written.indexOf(received[0]!));
		const difference = expected.findIndex((text, index) => text !== received[index]);
		expect(
			'the IRC client has received the messages of the log, each once and in the same order',
			difference === -1 && received.length === expected.length,
			`${received.length} messages, not ${expected.length}, or a mismatch at index ${difference}`,
		);
	}

	#read(...path: readonly string[]): string {
		const file = join(this.#directory, host, ...path);
		return pathExists(file) ? readFileSync(file, 'utf8') : '';
	}
}
