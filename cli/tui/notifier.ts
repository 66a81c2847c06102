import {spawn} from 'node:child_process';
import {randomUUID} from 'node:crypto';
import {safeText} from '../../source/common/text/safe-text.ts';
import type {NotifiedMessage} from '../../source/screen/effects.ts';
import {announcementOf, type Notification} from '../../source/screen/notification-queue.ts';
import {callVariable, killCall} from './kill-call.ts';
import {expandHome} from './side-actions.ts';

const minIntervalMs = 1000;
/**
 * A program that runs for longer is killed with all that it has started, so that processes cannot pile up.
 */
const timeoutMs = 30_000;

type Message = NotifiedMessage & {readonly position?: number};
/**
 * Returns the current text of a message: empty if it was deleted or redacted, and undefined if it is not
 * loaded.
 */
type TextAt = (position: number) => string | undefined;

/** Runs the program that `/set notifier` names, at most once a second. */
export class NotifierRunner {
	readonly #onFailure: (line: string) => void;
	readonly #textAt: TextAt;
	readonly #run: typeof runNotifier;
	/** Set during the pause after a run. */
	#timer: NodeJS.Timeout | undefined;
	#waiting: {readonly program: string; readonly message: Message} | undefined;
	#lastFailure: string | undefined;

	/** `onFailure` gets a line for the user, but only once while the program keeps failing in the same way. */
	constructor(onFailure: (line: string) => void, textAt: TextAt, run = runNotifier) {
		this.#textAt = textAt;
		this.#onFailure = onFailure;
		this.#run = run;
	}

	/**
	 * Announces a message. Of those that arrive during the pause after a run, the last is announced when it
	 * ends.
	 */
	notify(program: string, message: Message): void {
		this.#waiting = {program, message};
		if (this.#timer === undefined) this.#runWaiting();
	}

	close(): void {
		clearTimeout(this.#timer);
	}

	#runWaiting(): void {
		const waiting = this.#waiting;
		this.#waiting = undefined;
		this.#timer = waiting && setTimeout(() => this.#runWaiting(), minIntervalMs);
		if (!waiting) return;
		const {program, message} = waiting;
		const text =
			(message.position === undefined ? undefined : this.#textAt(message.position)) ?? message.text;
		if (text === '') return;
		void this.#run([program], announcementOf({...message, text})).then(reason => {
			const failure =
				reason &&
				`the notifier ${program} ${reason}; /set notifier takes the name or path of a program, without arguments, or off`;
			if (failure && failure !== this.#lastFailure) this.#onFailure(failure);
			this.#lastFailure = failure;
		});
	}
}

/**
 * Runs a command without a shell. The sentence is its last argument, and the text goes to its standard input,
 * where other users of the machine cannot see it. Resolves with what went wrong, or with undefined.
 */
export function runNotifier(
	[program = '', ...args]: readonly string[],
	{sentence, text}: Notification,
	errors: 'ignore' | 'inherit' = 'ignore',
): Promise<string | undefined> {
	return new Promise<string | undefined>((resolve, reject) => {
		const id = randomUUID();
		const child = spawn(expandHome(program), [...args, sentence], {
			env: {...process.env, [callVariable]: id},
			stdio: ['pipe', 'ignore', errors],
			windowsHide: true,
		});
		const timer = setTimeout(() => {
			killCall(child.pid!, id);
			resolve(`did not finish within ${timeoutMs / 1000} seconds`);
		}, timeoutMs).unref();
		child.on('error', reject).once('close', (code, signal) => {
			clearTimeout(timer);
			resolve(code === 0 ? undefined : signal ? `was ended by ${signal}` : `exited with code ${code}`);
		});
		// The program need not read the text, and must not keep the TUI from exiting.
		child.stdin.on('error', () => {}).end(`${safeText(text, {keepsTabs: true, keepsJoiners: true})}\n`);
		child.unref();
	}).catch(({code}: NodeJS.ErrnoException) =>
		code === 'ENOENT' ? 'was not found' : `cannot be run (${code})`,
	);
}
