import {rememberTexts} from '../../../source/screen/text/remember-texts.ts';
import {measure, piecesOf, rememberPieces, styleOrLink} from '../../../source/screen/text/text-pieces.ts';
import {withLineCache} from './ink-grid.ts';

/** Caches a function of a styled row, for several frames of a large window. */
const rememberRows = <Result>(compute: (row: string) => Result): ((row: string) => Result) =>
	rememberTexts(compute, {maxCount: 1000, maxLength: 4000});

/**
 * For every frame, Ink sanitizes, measures, tokenizes and composes every row anew. This table has, by the
 * name under which Ink imports a module and by export, a function that turns the original into a faster one
 * that draws the same.
 */
export const inkCaches = {
	'./output.js': {default: withLineCache},
	'./sanitize-ansi.js': {default: rememberRows<string>},
	'string-width': {default: () => rememberRows(row => measure(row.replace(styleOrLink, '')))},
	'@alcalzone/ansi-tokenize': {
		tokenize(original: (text: string) => readonly object[]) {
			const tokensOfPiece = rememberPieces(original);
			return rememberRows(row => piecesOf(row).flatMap(tokensOfPiece));
		},
		styledCharsFromTokens(original: (tokens: object) => object) {
			const results = new WeakMap<object, object>();
			return (tokens: object) => {
				if (!results.has(tokens)) results.set(tokens, original(tokens));
				return results.get(tokens);
			};
		},
	},
};
