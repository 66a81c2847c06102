import {Text} from 'ink';
import {createContext, memo, use} from 'react';
import {toAscii} from '../glyphs.ts';
import {type Row, type Span, withFillers} from '../text-rows.ts';
import {themes} from '../theme.ts';

/** Provides the theme and the ASCII-only flag to all components. */
export const StyleContext = createContext({theme: themes.dark, isAscii: false});

/** One row of styled text. */
export const TextRow = memo(({row}: {readonly row: Row}) => {
	const {theme, isAscii} = use(StyleContext);
	return (
		<Text wrap="truncate-end">
			{mergeSpans(row).map(({text, tone}, index) => (
				// biome-ignore lint/suspicious/noArrayIndexKey: spans are identified by their index
				<Text key={index} {...theme[tone]}>
					{withFillers(isAscii ? toAscii(text) : text)}
				</Text>
			))}
		</Text>
	);
});

/** Merges adjacent spans of the same tone, because every `Text` element adds rendering time. */
function mergeSpans(row: Row): readonly Span[] {
	const spans: Span[] = [];
	for (const {text, tone} of row) {
		const last = spans.at(-1);
		if (last?.tone === tone) spans[spans.length - 1] = {text: last.text + text, tone};
		else if (text !== '') spans.push({text, tone});
	}

	return spans;
}
