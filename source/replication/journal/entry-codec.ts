import {isCount} from '../../common/checks.ts';
import type {JournalEntry} from '../../consensus/index.ts';
import type {ValueCodec} from '../wire/value-codec.ts';

/** Encodes an entry as a line: `v VIEW`, `a VIEW SLOT VALUE`, `d SLOT` or `d SLOT VALUE`. */
export function encodeEntry<Command>(values: ValueCodec<Command>, entry: JournalEntry<Command>): string {
	switch (entry.type) {
		case 'view':
			return `v ${entry.view}\n`;
		case 'accepted':
			return `a ${entry.view} ${entry.slot} ${toSingleLine(values.encode(entry.value))}\n`;
		case 'decided':
			return entry.value === undefined
				? `d ${entry.slot}\n`
				: `d ${entry.slot} ${toSingleLine(values.encode(entry.value))}\n`;
	}
}

/** Decodes a line without its newline. Returns undefined if it is not a valid entry. */
export function decodeEntry<Command>(
	values: ValueCodec<Command>,
	line: string,
): JournalEntry<Command> | undefined {
	const [, kind, numbers, text] = /^([vad])((?: \d+){1,2})(?: (\{.*))?$/s.exec(line) ?? [];
	if (kind === undefined || numbers === undefined) return undefined;
	const [first, second] = numbers.slice(1).split(' ').map(Number);
	if (!isCount(first)) return undefined;
	const value = text === undefined ? undefined : values.parse(text);
	if (text !== undefined && value === undefined) return undefined;

	if (kind === 'v') {
		return second === undefined && value === undefined ? {type: 'view', view: first} : undefined;
	}
	if (kind === 'd') {
		if (second !== undefined) return undefined;
		return value === undefined ? {type: 'decided', slot: first} : {type: 'decided', slot: first, value};
	}
	if (!isCount(second) || value === undefined) return undefined;
	return {type: 'accepted', view: first, slot: second, value};
}

/**
 * Re-encodes a value whose text contains a newline or a lone surrogate. Both are valid in JSON, but neither
 * would survive the round trip through the journal.
 */
function toSingleLine(text: string): string {
	return text.isWellFormed() && !text.includes('\n') ? text : JSON.stringify(JSON.parse(text));
}
