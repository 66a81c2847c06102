import {expect} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {type ExitResult, runCommand, TestProcess, waitUntil} from './test-process.ts';

/**
 * A person's or a bot's own machine, on which `script` is the installed `paxos-chat`. Default: this build.
 */
export class Member {
	readonly cwd = temporaryDirectory();
	readonly environment = {XDG_CONFIG_HOME: this.cwd, XDG_DATA_HOME: this.cwd, XDG_STATE_HOME: this.cwd};
	readonly #program: {readonly script?: string};

	constructor(script?: string) {
		this.#program = script === undefined ? {} : {script};
	}

	/** Joins with the output of `invite` or `link`. */
	async join(invitation: ExitResult, ...flags: readonly string[]): Promise<this> {
		expect(await this.run(['join', ...flags], invitation.stdout)).toMatchObject({code: 0});
		return this;
	}

	run(args: readonly string[], input = ''): Promise<ExitResult> {
		return runCommand(args, {cwd: this.cwd, environment: this.environment, input, ...this.#program});
	}

	/** Starts a command, or another script, until the end of the test. */
	start(args: readonly string[], program = this.#program): TestProcess {
		const running = new TestProcess(args, {cwd: this.cwd, environment: this.environment, ...program});
		onCleanup(() => running.stop('SIGKILL'));
		return running;
	}

	/** Starts `paxos-chat --json`, and waits until it follows the chat. */
	async startJson(...flags: readonly string[]): Promise<JsonProgram> {
		const program = new JsonProgram(this.start(['--json', ...flags]));
		await program.untilEvent({type: 'people'});
		return program;
	}
}

/** The keys of docs/json.md that the tests look at. */
type JsonEvent = {
	readonly type: string;
	readonly line?: number;
	readonly status?: string;
	readonly position: number;
	readonly nick?: string;
	readonly room?: string;
	readonly text?: string;
	readonly messages?: readonly JsonEvent[];
};

/** A running `paxos-chat --json`. */
export class JsonProgram {
	readonly running: TestProcess;
	#lines = 0;

	constructor(running: TestProcess) {
		this.running = running;
	}

	get events(): readonly JsonEvent[] {
		return this.running.stdout
			.split('\n')
			.slice(0, -1)
			.map(line => JSON.parse(line));
	}

	/** Resolves with the first event that has these values. */
	async untilEvent(values: Partial<JsonEvent>): Promise<JsonEvent> {
		const find = () =>
			this.events.find(event =>
				Object.entries(values).every(([key, value]) => event[key as keyof JsonEvent] === value),
			);
		await waitUntil(
			() => find() !== undefined,
			() => `${JSON.stringify(values)} in:\n${this.running.stdout}${this.running.stderr}`,
		);
		return find()!;
	}

	/** Resolves with the `result` or the `history` of a request. */
	ask(request: object): Promise<JsonEvent> {
		this.running.process.stdin!.write(`${JSON.stringify(request)}\n`);
		return this.untilEvent({line: ++this.#lines});
	}

	/** Sends a message that must be stored, and resolves with its position. */
	async post(request: object): Promise<number> {
		const result = await this.ask(request);
		expect([request, result]).toMatchObject([request, {status: 'ok'}]);
		return result.position;
	}

	/** Resolves with the texts that a read finds. */
	async read(filters: object): Promise<ReadonlyArray<string | undefined>> {
		const history = await this.ask({read: filters});
		expect(history).toMatchObject({type: 'history'});
		return history.messages!.map(({text}) => text);
	}
}
