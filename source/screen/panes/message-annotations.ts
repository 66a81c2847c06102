import type {ClientSnapshot} from '../../chat/client/store/client-store.ts';
import {findOriginal} from '../../chat/client/store/message-history.ts';
import {emojiByName, groupReactions} from '../../chat/model/state/amendments.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {linesWithoutFences} from '../../chat/model/text/markdown.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {glyphs} from '../text/glyphs.ts';
import {type Row, rowWidth, span, widthOf} from '../text/text-rows.ts';

/** If more people than this add the same reaction, a count is shown instead of their nicks. */
const maxNamed = 3;

/** Returns the line above a reply, which quotes the original's current text; undefined for other messages. */
export function replyLine({target, text}: ChatMessage, client: ClientSnapshot): string | undefined {
	if (target?.reference === undefined || text === '') return undefined;
	const {nick = '', position} = target.reference;
	const original = findOriginal(client, position);
	return `${glyphs.reply} ${safeNick(nick)}: ${original ? quotationOf(original) : '(an earlier message)'}`;
}

/** Returns the text of a message as one safe line, without the fences of its code blocks. */
export function quotationOf({text}: ChatMessage): string {
	const quoted = linesWithoutFences(text).join(' ').trim() || text;
	return safeLine(quoted.replace(/\s+/g, ' ')) || '(deleted)';
}

/** Lays out the reactions to a message in rows of at most `width` columns, highlighting those of the user. */
export function reactionRows(
	{reactions}: ChatMessage,
	ownNicks: readonly string[],
	width: number,
	isAscii: boolean,
): readonly Row[] {
	const rows: Row[] = [];
	for (const {emoji, nicks} of groupReactions(reactions)) {
		const symbol = isAscii ? emoji : emojiByName[emoji];
		const named = `[${symbol} ${nicks.slice(0, maxNamed).map(safeNick).join(', ')}]`;
		const label = nicks.length > maxNamed || widthOf(named) > width ? `[${symbol} ${nicks.length}]` : named;
		const piece = span(label, nicks.some(nick => ownNicks.includes(nick)) ? 'warn' : 'dim');
		const extended = [...(rows.at(-1) ?? []), span(' '), piece];
		if (rows.length > 0 && rowWidth(extended) <= width) rows[rows.length - 1] = extended;
		else rows.push([piece]);
	}

	return rows;
}
