import {Text} from 'ink';
import {createContext, memo, use} from 'react';
import type {Hyperlink} from '../../../source/chat/model/text/links.ts';
import {toAscii} from '../../../source/screen/glyphs.ts';
import {type Row, type Span, withFillers} from '../../../source/screen/text-rows.ts';
import {themes} from '../../../source/screen/theme.ts';

/** Provides the theme and the ASCII-only flag to all components. */
export const StyleContext = createContext({theme: themes.dark, isAscii: false});

/** One row of styled text. */
export const TextRow = memo(({row}: {readonly row: Row}) => {
	const {theme, isAscii} = use(StyleContext);
	return (
		<Text wrap="truncate-end">
			{mergeSpans(row).map(({text, tone, link}, index) => {
				const shown = withLink(withFillers(isAscii ? toAscii(text) : text), link);
				if (Object.keys(theme[tone]).length === 0) return shown;
				return (
					// biome-ignore lint/suspicious/noArrayIndexKey: spans are identified by their index
					<Text key={index} {...theme[tone]}>
						{shown}
					</Text>
				);
			})}
		</Text>
	);
});

/** Merges adjacent spans of the same tone, because every `Text` element adds rendering time. */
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
