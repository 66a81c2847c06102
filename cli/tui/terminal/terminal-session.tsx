import {execFile} from 'node:child_process';
import {setTimeout as sleep} from 'node:timers/promises';
import type {Instance, SuspendTerminal} from 'ink';
import {exitWithoutReader} from '../../output.ts';
import {renderScreen} from '../components/render-screen.tsx';
import type {Screen} from '../screen-controller.ts';
import type {Effect} from '../state.ts';
import {type Mention, notificationOf} from './notification.ts';
import {statusRequest, type TerminalInput, type TerminalReport} from './terminal-input.ts';
import {TerminalOutput} from './terminal-output.ts';

const minBellIntervalMs = 2000;
const replyTimeoutMs = 500;
const tmuxTimeoutMs = 1000;
/**
 * `?1007` off: otherwise terminals send arrow keys for the wheel, which would browse the input history.
 * `?1004` on: the terminal reports when it gets or loses the focus. `?7` on again: lines wrap, as they do not on
 * the screen.
 */
const terminalModes = {
	enter: '\u001b[?1007s\u001b[?1007l\u001b[?1004h',
	restore: '\u001b[?1004l\u001b[?1007r\u001b[?7h',
} as const;
/** Buttons and wheel, in SGR encoding, which has no limit of columns. */
const mouseModes = {on: '\u001b[?1000h\u001b[?1006h', off: '\u001b[?1006l\u001b[?1000l'} as const;

export type TerminalEffect = Extract<
	Effect,
	{type: 'copy' | 'plainView' | 'mouse' | 'bell' | 'redraw' | 'suspend'}
>;

/** Owns the terminal while the screen is open. Restores its modes on close, suspend and exit. */
export class TerminalSession {
	readonly #screen: Screen;
	readonly #input: TerminalInput;
	readonly #output = new TerminalOutput();
	readonly #ended = Promise.withResolvers<void>();
	#instance: Instance | null = null;
	#suspendInk: SuspendTerminal | null = null;
	#isSuspended = false;
	#lastBellAt = Number.NEGATIVE_INFINITY;

	constructor(screen: Screen, input: TerminalInput) {
		this.#screen = screen;
		this.#input = input;
	}

	/** Resolves when Ink has exited; rejects with the error that caused it. */
	get ended(): Promise<void> {
		return this.#ended.promise;
	}

	/** Opens the screen. Resolves when the first frame is drawn. */
	async open(): Promise<void> {
		exitWithoutReader();
		// Registered before Ink's listener, so that Ink never lays out a frame of the old size.
		process.stdout.on('resize', this.#onResize);
		process.once('exit', this.#restoreModes);
		// Close the alternate screen first, so that the error stays visible.
		process.prependListener('uncaughtException', this.#onCrash);
		process.prependListener('unhandledRejection', this.#onCrash);
		process.on('SIGTSTP', this.#onStop);
		process.on('SIGCONT', this.#onContinue);
		this.#output.write(terminalModes.enter);
		const onMount = (suspendTerminal: SuspendTerminal) => {
			this.#suspendInk = suspendTerminal;
		};
		this.#input.onReport = this.#onReport;
		this.#instance = renderScreen(
			{stdin: this.#input.stream, stdout: this.#output.stream},
			{screen: this.#screen, onMount},
		);
		this.#instance.waitUntilExit().then(() => this.#ended.resolve(), this.#ended.reject);
		await this.#instance.waitUntilRenderFlush();
	}

	/** The terminal puts its reply behind everything that was typed before. Some terminals give none. */
	readTypedAhead(): void {
		this.#output.write(statusRequest);
		setTimeout(() => this.#screen.onTypedAheadRead(), replyTimeoutMs).unref();
	}

	async close(): Promise<void> {
		process.stdout.off('resize', this.#onResize);
		process.off('exit', this.#restoreModes);
		process.off('uncaughtException', this.#onCrash);
		process.off('unhandledRejection', this.#onCrash);
		process.off('SIGTSTP', this.#onStop);
		process.off('SIGCONT', this.#onContinue);
		this.#instance?.unmount();
		await this.#instance?.waitUntilExit().catch(() => {});
		this.#restoreModes();
		this.#output.release();
	}

	async runEffect(effect: TerminalEffect): Promise<void> {
		switch (effect.type) {
			case 'copy':
				return this.#copy(effect);
			case 'plainView':
				return this.suspendWhile(() => this.#showPlain(effect.text));
			case 'mouse':
				this.#output.write(effect.isOn ? mouseModes.on : mouseModes.off);
				return;
			case 'bell':
				this.#ringBell(effect.mention);
				return;
			case 'redraw':
				// Ink draws everything when it resumes.
				return this.suspendWhile(async () => {});
			case 'suspend':
				this.#onStop();
				return;
		}
	}

	/** Restores the terminal while `work` uses it, then draws the screen again. */
	async suspendWhile(work: () => Promise<void>): Promise<void> {
		if (this.#isSuspended) return;
		this.#isSuspended = true;
		try {
			await this.#suspendInk?.(async () => {
				this.#restoreModes();
				await work().finally(() =>
					this.#output.write(terminalModes.enter + (this.#screen.state.isMouseOn ? mouseModes.on : '')),
				);
			});
			// Node reads the size of the window only on this signal, which a job in the background does not get.
			if (process.platform !== 'win32') process.kill(process.pid, 'SIGWINCH');
		} finally {
			this.#isSuspended = false;
		}
	}

	/** Only tmux answers. It ignores the sequence by which other terminals copy, unless its settings allow it. */
	async #copy({text, description}: TerminalEffect & {type: 'copy'}): Promise<void> {
		const isCopied = process.env.TMUX !== undefined && (await copyToTmux(text));
		if (!isCopied) this.#output.write(`\u001b]52;c;${Buffer.from(text).toString('base64')}\u0007`);
		const done = isCopied
			? `copied ${description} to the buffer of tmux`
			: `asked the terminal to copy ${description}`;
		this.#screen.dispatch({type: 'toast', text: done});
	}

	/** The terminal wraps the lines itself, so that a selection has them as they are, and scrolls back. */
	async #showPlain(text: string): Promise<void> {
		this.#output.write(`${text.replaceAll('\n', '\r\n')}(any key: back to the chat)`);
		await this.#input.nextKey();
		this.#output.write('\r\n');
	}

	#ringBell(mention: Mention | undefined): void {
		if (performance.now() - this.#lastBellAt < minBellIntervalMs) return;
		this.#lastBellAt = performance.now();
		this.#output.write(`\u0007${mention ? notificationOf(mention, process.env) : ''}`);
	}

	readonly #onReport = ({name}: TerminalReport): void => {
		if (name === 'status') this.#screen.onTypedAheadRead();
		else if (name === 'focus' || name === 'blur')
			this.#screen.dispatch({type: 'focusChange', hasFocus: name === 'focus'});
		// Reports can still arrive after the mouse was turned off.
		else if (name === 'escape' || this.#screen.state.isMouseOn)
			this.#screen.dispatch({type: 'key', key: {name}});
	};

	readonly #onResize = (): void => this.#screen.refresh();
	readonly #onCrash = (): void => {
		this.#instance?.unmount();
		this.#output.release();
	};

	/** Ink restores only the modes that it has set itself. */
	readonly #restoreModes = (): void => {
		this.#output.write(mouseModes.off + terminalModes.restore);
	};

	/** Also while another program uses the terminal: Ctrl+Z in an editor stops this process too. */
	readonly #onStop = (): void => {
		const stop = async () => {
			// Without a listener the signal has its default effect: it stops the process.
			process.off('SIGTSTP', this.#onStop);
			await stopProcessGroup();
			process.on('SIGTSTP', this.#onStop);
		};
		void (this.#isSuspended ? stop() : this.suspendWhile(stop));
	};

	/** After a stop by SIGSTOP the output of the shell is on the screen. */
	readonly #onContinue = (): void => void this.runEffect({type: 'redraw'});
}

/** Copies to the buffer of tmux, and to the clipboard if the terminal of tmux allows it. False if it failed. */
const copyToTmux = (text: string): Promise<boolean> =>
	new Promise(resolve => {
		const child = execFile('tmux', ['load-buffer', '-w', '-'], {timeout: tmuxTimeoutMs}, error =>
			resolve(error === null),
		);
		child.stdin!.on('error', () => {}).end(text);
	});

export function terminalSize(): {readonly columns: number; readonly rows: number} {
	const {columns = 80, rows = 24} = process.stdout;
	return {columns, rows};
}

/**
 * Stops this process and those that it was started by (`npm start`), as Ctrl+Z does: the shell waits for all of them.
 * Resolves when it continues; without job control, at once.
 */
async function stopProcessGroup(): Promise<void> {
	process.kill(0, 'SIGTSTP');
	// The timer cannot expire while the process is stopped.
	await sleep(50);
}
