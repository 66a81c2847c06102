import type {Hyperlink} from '../../chat/model/text/links.ts';
import type {Row} from '../text/text-rows.ts';

/**
 * Disables links whose URL is not fully visible in `rows`, because the hidden part could change the
 * destination. If an overlay covers the rows (`isCovered`), all links are disabled.
 */
export function withoutHiddenLinks(rows: readonly Row[], isCovered: boolean): readonly Row[] {
	const shown = new Map<Hyperlink, string>();
	for (const {text, link} of rows.flat()) if (link) shown.set(link, (shown.get(link) ?? '') + text);
	if (shown.size === 0) return rows;
	return rows.map(row =>
		row.map(({link, ...rest}) =>
			link && !isCovered && shown.get(link) === link.text ? {...rest, link} : rest,
		),
	);
}
