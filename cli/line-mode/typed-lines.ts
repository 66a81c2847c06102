import {isatty, ReadStream} from 'node:tty';
import {maxTextBytes} from '../../source/chat/protocol/limits.ts';
import {countOf} from '../../source/common/count-of.ts';
import {log} from '../output.ts';
import {type ReadLine, readLines} from './input-lines.ts';

/** Matches any control character but a tab. A terminal inserts them for the keys that it does not handle. */
const editingKey = /[^\P{Cc}\t]/u;

type Entry = ReadLine | 'end of input';

const isBlank = (entry: Entry): boolean =>
	entry === 'end of input' || ('text' in entry && entry.text.trim() === '');

/**
 * The lines that a person enters at the terminal on standard input. Each is read as soon as it is entered, and waits
 * here for its turn, because the shell would run whatever is left in the terminal. Lines that still wait when the
 * process exits are reported. Iteration ends at Ctrl+D, and throws if the terminal cannot be read.
 */
export class TypedLines implements AsyncIterable<ReadLine> {
	readonly #waiting: Entry[] = [];
	/** Resolved and replaced each time an entry is added. */
	#nextEntry = Promise.withResolvers<void>();
	readonly #reading: Promise<void>;
	#terminal: ReadStream = process.stdin;
	#isCurrentUnsent = false;
	#isStopped = false;

	constructor() {
		this.#reading = this.#read();
		// The iteration throws the error, once it has run out of lines.
		this.#reading.catch(() => {});
		process.once('exit', () => this.#reportUnsent());
	}

	async *[Symbol.asyncIterator](): AsyncGenerator<ReadLine> {
		while (!this.#isStopped) {
			const entry = this.#waiting.shift();
			if (entry === 'end of input') return;
			if (entry) yield entry;
			else await Promise.race([this.#nextEntry.promise, this.#reading]);
		}
	}

	/** Ends the iteration. Further lines are still read, because the person may not have noticed the end yet. */
	stop(): void {
		this.#isStopped = true;
	}

	/** Leaves further lines to the shell. */
	release(): void {
		this.#terminal.destroy();
	}

	/** Sets whether the line that was yielded last is reported as unsent. By default it is not, as it may be in the chat. */
	countCurrent(isUnsent: boolean): void {
		this.#isCurrentUnsent = isUnsent;
	}

	async #read(): Promise<void> {
		for (;;) {
			for await (const line of readLines(this.#terminal, maxTextBytes, {allowsNul: true})) {
				// Refuse the line at once, because in an outage its turn would come too late to retype it.
				if ('text' in line && editingKey.test(line.text))
					log(
						'not sent: the line has a control character, as from an arrow key; edit with Backspace or Ctrl+U',
					);
				else this.#add(line);
			}

			this.#add('end of input');
			// Ctrl+D ends the stream, but a person can go on typing while earlier lines wait.
			if (!isatty(0)) return;
			this.#terminal = new ReadStream(0);
		}
	}

	#add(entry: Entry): void {
		this.#waiting.push(entry);
		this.#nextEntry.resolve();
		this.#nextEntry = Promise.withResolvers();
	}

	#reportUnsent(): void {
		const count = Number(this.#isCurrentUnsent) + this.#waiting.filter(entry => !isBlank(entry)).length;
		if (count > 0) log(`${countOf(count, 'line')} ${count === 1 ? 'was' : 'were'} not sent`);
	}
}
