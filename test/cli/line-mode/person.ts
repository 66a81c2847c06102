import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {clusterIdOf} from '../../../source/chat/model/protocol/authentication.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {roomOf} from '../../../source/chat/model/state/rooms.ts';
import {type InProcessCluster, startCluster, until} from '../../chat/server/test-cluster.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {binCommand, TestDirectory} from '../test-process.ts';

export const [ctrlC, ctrlD, ctrlU, backspace] = ['\u0003', '\u0004', '\u0015', '\u007f'];

/** A terminal in which line mode runs, followed by a shell that reads what is left. */
export class Person extends TestTerminal {
	constructor(cwd: string, flags: string) {
		const script = `trap : INT; ${binCommand} --plain ${flags}; echo "[exit $?]"; exec sh`;
		super(['-c', script], {cwd, program: ['sh'], columns: 200, rows: 120});
	}

	/** The process id of line mode. */
	get childPid(): number {
		return Number(readFileSync(`/proc/${this.pid}/task/${this.pid}/children`, 'utf8'));
	}

	enter(...lines: readonly string[]): void {
		this.write(lines.map(line => `${line}\r`).join(''));
	}

	/** Enters lines, and resolves with the output that follows, once it matches. */
	async ask(line: string, answer: RegExp): Promise<string> {
		const start = this.rawOutput.length;
		const output = () => this.rawOutput.slice(start).replaceAll('\r', '');
		this.enter(line);
		await this.waitUntil(() => answer.test(output()));
		return output();
	}

	/** Resolves with the exit code of line mode, once the shell has run everything that was left for it. */
	async untilEnd(): Promise<number> {
		const [, code] = /\[exit (\d+)\]/.exec(await this.waitUntil(/\[exit \d+\]/))!;
		await this.ask('echo shell$((1 + 1))', /shell2/);
		return Number(code);
	}
}

/** Starts a chat with ann and eve, which bob can open. */
export async function startChat(f = 0) {
	const cluster = await startCluster(f);
	const directory = new TestDirectory();
	writeFileSync(join(directory.path, 'cluster.json'), JSON.stringify({f, replicas: cluster.config.replicas}));
	const [ann, eve] = [cluster.connect().session('ann'), cluster.connect().session('eve')];
	await Promise.all([ann.open(), eve.open()]);
	const open = async (flags = '') => {
		const bob = new Person(directory.path, `--nick bob ${flags}`);
		await bob.waitUntil(/you are bob/);
		return bob;
	};
	/** Resolves with the room and text of each message in the log, once it has the text `last`. */
	const logThrough = async (last: string) => {
		await until(() => cluster.messages(0).some(({text}) => text === last), `"${last}" in the log`);
		return cluster.messages(0).map(message => `${roomOf(message)} ${message.text}`);
	};
	/** Opens the chat, and writes message 1. */
	const openAndWrite = async (flags = '') => {
		const bob = await open(flags);
		await bob.ask('hello', /#1 bob: hello/);
		return bob;
	};
	const hasShellRun = () => existsSync(join(directory.path, 'ran'));
	return {cluster, directory, ann, eve, open, openAndWrite, logThrough, hasShellRun};
}

/** Makes `path` the folder of a chat of one replica that bob has been invited to. */
export async function inviteBob(cluster: InProcessCluster, path: string): Promise<void> {
	const credentials = await cluster.operator();
	const invitation = {cluster: clusterIdOf(credentials.secret!), word: newWord(), nick: 'bob'};
	const invite = {invitation: invitationHashOf(invitation.word), validForMs: 600_000};
	await cluster.connect({credentials}).administer({type: 'invite', access: 'write', ...invite}, 'bob');
	writeFileSync(
		join(path, 'cluster.json'),
		JSON.stringify({f: 0, replicas: cluster.config.replicas, invitation}),
	);
}
