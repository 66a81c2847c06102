import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {attempt} from '../../../source/common/system-errors.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {runCommand, TestDirectory, TestProcess, waitUntil} from '../../cli/test-process.ts';
import {TestIrcClient} from '../../irc/irc-client.ts';
import {deviceVariables, filesBelow} from '../../releases/stored-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {TestTerminal} from '../../support/terminal.ts';

/** A temporary directory in which a build runs one chat, with a folder in `devices` for each of its users. */
export class Workspace {
	readonly directory = new TestDirectory();
	readonly root = this.directory.path;
	readonly #script: string;
	readonly #chatFlags: readonly string[];

	/** `chatFlags` select the chat on every device but the `operator`. */
	constructor(checkout: string, chatFlags: readonly string[] = []) {
		this.#script = join(checkout, 'cli/bin.js');
		this.#chatFlags = chatFlags;
	}

	path(name: string): string {
		return join(this.root, name);
	}

	/** Runs a command that must exit with `exitCode`, and resolves with its output. */
	async run(device: string, args: readonly string[], input = '', exitCode = 0): Promise<string> {
		const {code, stdout, stderr} = await runCommand(this.#argumentsOf(device, args), {
			...this.#optionsOf(device),
			input,
		});
		assert.equal(code, exitCode, `${args.join(' ')}: ${stdout}${stderr}`);
		return stdout;
	}

	start(device: string, args: readonly string[]): TestProcess {
		const running = new TestProcess(this.#argumentsOf(device, args), this.#optionsOf(device));
		onCleanup(() => running.stop('SIGKILL'));
		return running;
	}

	async startCluster(): Promise<TestProcess> {
		const cluster = this.start('operator', ['cluster']);
		const isUp = () => this.run('operator', ['monitor', '--once']).then(Boolean, () => false);
		await waitUntil(isUp, 'the cluster');
		return cluster;
	}

	async killCluster(cluster: TestProcess): Promise<void> {
		const pids = this.directory.ports.map(
			(_, id) => JSON.parse(readFileSync(this.path(`data/replica-${id}/process`), 'utf8')).pid,
		);
		// The supervisor dies first, or it would restart the replicas.
		cluster.process.kill('SIGSTOP');
		for (const pid of pids) process.kill(pid, 'SIGKILL');
		await cluster.stop('SIGKILL');
	}

	/** Sends JSON requests, all of which must succeed. */
	async post(device: string, requests: readonly object[], flags: readonly string[] = []): Promise<void> {
		const input = requests.map(each => `${JSON.stringify(each)}\n`).join('');
		const output = await this.run(device, ['--json', ...flags], input);
		assert.equal(output.match(/"type":"result".*"status":"ok"/g)?.length, requests.length, output);
	}

	/** Waits until a file below `folder` with a matching name contains the text. */
	untilStored(folder: string, name: RegExp, text: string): Promise<void> {
		return waitUntil(() => this.#isStored(folder, name, text) === true, `"${text}" in ${folder}`);
	}

	/** Waits until no replica has the text, and the checkpoints that erase it have emptied the journals. */
	async untilErased(...texts: readonly string[]): Promise<void> {
		const isErased = (text: string) => this.#isStored('data', /jsonl$|log$|segment$/, text) === false;
		await waitUntil(() => texts.every(isErased), 'the erasure');
		// A second checkpoint follows within three seconds, and nothing announces it.
		await sleep(5000);
	}

	/** Opens the chat in a terminal, and waits until that shows `text`. */
	async openScreen(device: string, text: RegExp, args: readonly string[] = []): Promise<TestTerminal> {
		const program = [process.execPath, this.#script] as const;
		const screen = new TestTerminal(this.#argumentsOf(device, args), {...this.#optionsOf(device), program});
		await screen.waitUntil(text);
		return screen;
	}

	/** Lets a person's IRC client `desk` join `#main`, and confirm everything up to `lastText`. */
	async readByIrc(nick: string, lastText: string): Promise<void> {
		const [port] = await freePorts(1);
		const gateway = this.start(nick, ['irc', '--listen', `127.0.0.1:${port}`]);
		await gateway.waitForLog(/IRC clients connect/);
		const client = new TestIrcClient(port!);
		client.send('CAP REQ :server-time', `NICK ${nick}`, `USER ${nick}@desk 0 * :-`, 'CAP END', 'JOIN #main');
		await client.waitFor(new RegExp(`${lastText}.*\r\nPING `, 's'));
		client.send('QUIT');
		await waitUntil(() => client.socket.closed, 'the end of the IRC connection');
		await gateway.stop('SIGTERM');
	}

	/** Returns undefined if a file has vanished during the search. */
	#isStored(folder: string, name: RegExp, text: string): boolean | undefined {
		return attempt(() =>
			filesBelow(this.path(folder)).some(
				file => name.test(file) && readFileSync(join(this.root, folder, file)).includes(text),
			),
		);
	}

	#argumentsOf(device: string, args: readonly string[]): readonly string[] {
		return device === 'operator' || args[0] === 'join' ? args : [...args, ...this.#chatFlags];
	}

	/** The device's name replaces the host name, after which `join` names a linked device. */
	#optionsOf(device: string) {
		const preload = `import os from 'node:os'; import {syncBuiltinESMExports} from 'node:module';
			os.hostname = () => '${device}'; syncBuiltinESMExports();`;
		const environment = {
			...deviceVariables(this.root, device),
			HOME: join(this.root, 'devices', device),
			USER: device,
			NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}`,
		};
		return {cwd: this.root, script: this.#script, environment};
	}
}

export async function enter(screen: TestTerminal, line: string): Promise<void> {
	await screen.type(line);
	await screen.waitUntil(text => text.includes(line));
	screen.write('\r');
}
