import type {Line} from './line-editor.ts';

/**
 * A reply or edit being composed. `prefixLength` is the length of the slash command at the start of the input
 * line.
 */
type ReferenceDraft = {
	readonly kind: 'reply' | 'edit';
	readonly position: number;
	readonly prefixLength: number;
};

/** Returns the reply or edit that the input line holds, if any. */
export function referenceDraftOf({text}: Pick<Line, 'text'>): ReferenceDraft | undefined {
	const [prefix, kind, position] = /^\/(reply|edit) #?(\d+) /.exec(text) ?? [];
	if (prefix === undefined) return undefined;
	return {kind: kind === 'edit' ? 'edit' : 'reply', position: Number(position), prefixLength: prefix.length};
}
