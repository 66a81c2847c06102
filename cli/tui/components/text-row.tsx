import chalk, {type ForegroundColorName, type ModifierName} from 'chalk';
import {Text} from 'ink';
import {createContext, memo, use} from 'react';
import type {Hyperlink} from '../../../source/chat/model/text/links.ts';
import {toAscii} from '../../../source/screen/text/glyphs.ts';
import {type Row, type Span, withFillers} from '../../../source/screen/text/text-rows.ts';
import {type TextStyle, themes} from '../../../source/screen/text/theme.ts';

/** Provides the theme and the ASCII-only flag to all components. */
export const StyleContext = createContext({theme: themes.dark, isAscii: false});

/**
 * One row of styled text. It is one string, because Ink composes nested `Text` elements anew for every frame.
 */
export const TextRow = memo(({row}: {readonly row: Row}) => {
	const {theme, isAscii} = use(StyleContext);
	const parts = mergeSpans(row).map(({text, tone, link}) =>
		withStyle(withLink(withFillers(isAscii ? toAscii(text) : text), link), theme[tone]),
	);
	return <Text wrap="truncate-end">{parts.join('')}</Text>;
});

function withStyle(text: string, {color, backgroundColor, dimColor, ...modifiers}: TextStyle): string {
	let style = dimColor ? chalk.dim : chalk;
	if (color) style = color.startsWith('#') ? style.hex(color) : style[color as ForegroundColorName];
	if (backgroundColor) style = style.bgBlue;
	for (const [name, isOn] of Object.entries(modifiers)) if (isOn) style = style[name as ModifierName];
	return style(text);
}

/** Merges adjacent spans of the same tone, which would otherwise repeat its escape sequences. */
function mergeSpans(row: Row): readonly Span[] {
	const spans: Span[] = [];
	for (const each of row) {
		const {text, tone, link} = each;
		const last = spans.at(-1);
		if (last?.tone === tone && last.link === link)
			spans[spans.length - 1] = {...last, text: last.text + text};
		else if (text !== '') spans.push(each);
	}

	return spans;
}

/** Makes a text a hyperlink (OSC 8). The id lets terminals highlight all rows of a wrapped link together. */
const withLink = (text: string, link: Hyperlink | undefined): string =>
	link ? `\u001b]8;id=chat;${link.href}\u0007${text}\u001b]8;;\u0007` : text;
