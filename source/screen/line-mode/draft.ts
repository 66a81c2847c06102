import type {Key} from '../key-names.ts';
import type {KeyboardEvent} from '../keyboard-events.ts';
import {backspaceTarget, maxDraftLength, maxPasteLength, sanitizeInput} from '../line-editor.ts';
import {widthOf} from '../text/text-rows.ts';

/** A line that a person has entered in line mode. */
export type TypedLine = {
	readonly text: string;
	/** Whether it starts with pasted text; see `Line.isPasted`. */
	readonly isPasted?: boolean;
	/**
	 * Whether a key such as an arrow was pressed in it, after which the person may believe it to be another
	 * line.
	 */
	readonly hasStrayKey?: boolean;
	/** Whether the person has already said yes to the question that it raises. */
	readonly isConfirmed?: boolean;
	/**
	 * Numbers the read in which it arrived. The lines of one read may be a paste that the terminal has not
	 * marked.
	 */
	readonly read?: number;
};

/**
 * The effect of a key or a paste: the text to write to the terminal, and the line that it has completed, if
 * any.
 */
type Edit = {readonly echo: string; readonly line?: TypedLine};

/** Stands in the draft for a key that has no function, so that the person can see and erase it. */
const strayKey = '\u001b';

const truncationNotice = `\nthe text was truncated: a draft holds ${maxDraftLength} characters\n`;

const echoOf = (text: string): string =>
	text.replaceAll('\n', '⏎').replaceAll('\t', ' ').replaceAll(strayKey, '^[');

/**
 * The line that is being typed. It replaces the editor of the terminal driver, which cuts long lines, may
 * erase a part of a letter, and knows no pastes. Like that editor it only appends and erases at the end, so a
 * screen reader says nothing twice.
 */
export class Draft {
	#text = '';
	#isPasted = false;
	/** Whether the last input did not fit, which is reported only once. */
	#isTruncated = false;

	/** The line as it would be entered now, or undefined if nothing is typed. */
	get line(): TypedLine | undefined {
		if (this.#text === '') return undefined;
		return {
			text: this.#text.replaceAll(strayKey, ''),
			isPasted: this.#isPasted,
			hasStrayKey: this.#text.includes(strayKey),
		};
	}

	/** The draft as it is shown. */
	get echo(): string {
		return echoOf(this.#text);
	}

	edit(event: KeyboardEvent): Edit {
		if (this.#text.trim() === '') this.#isPasted = event.type === 'paste';
		if (event.type !== 'paste') return this.#press(event.key);
		return this.#append(sanitizeInput(event.text), event.text.length >= maxPasteLength);
	}

	clear(): void {
		this.#text = '';
	}

	#press(key: Key): Edit {
		if ('text' in key) return this.#append(key.text.replace(/\p{Cc}/gu, strayKey));
		switch (key.name) {
			case 'enter':
			case 'ctrl+j': {
				const {line} = this;
				this.clear();
				return {echo: '\n', ...(line && {line})};
			}
			case 'tab':
				return this.#append('\t');
			case 'backspace':
				return this.#eraseFrom(backspaceTarget(this.#text));
			case 'ctrl+w':
				return this.#eraseFrom(this.#text.trimEnd().search(/(?<!\S)\S*$/));
			case 'ctrl+u':
				return this.#eraseFrom(0);
			case 'ctrl+r':
				return {echo: `^R\n${this.echo}`};
			case 'ctrl+d':
				return this.#text === '' ? {echo: '', line: {text: '/quit'}} : {echo: ''};
			default:
				// Esc and a character that follows it quickly arrive as one key.
				return this.#append(strayKey + (/^alt\+(.)$/u.exec(key.name)?.[1] ?? ''));
		}
	}

	#append(text: string, isCut = false): Edit {
		const kept = text.slice(0, maxDraftLength - this.#text.length).toWellFormed();
		const wasTruncated = this.#isTruncated && kept === '';
		this.#text += kept;
		this.#isTruncated = isCut || kept.length < text.length;
		return {echo: echoOf(kept) + (this.#isTruncated && !wasTruncated ? truncationNotice : '')};
	}

	#eraseFrom(index: number): Edit {
		const widthBefore = widthOf(this.echo);
		this.#text = this.#text.slice(0, index);
		return {echo: '\b \b'.repeat(Math.max(0, widthBefore - widthOf(this.echo)))};
	}
}
