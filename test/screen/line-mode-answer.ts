import type {ScreenInput} from '../../source/screen/cluster-view.ts';
import {parseTypedLine} from '../../source/screen/line-mode/commands.ts';
import {initialLineState, type LineResult, onLine} from '../../source/screen/line-mode/differences.ts';

/** Returns what line mode makes of a line that alice types in #main. */
export function inLineMode(text: string, input: ScreenInput): LineResult {
	const line = {text};
	const parsed = parseTypedLine(line, input);
	if (parsed.type === 'own') throw new Error(`/${parsed.name} needs a LineScreen`);
	return onLine(initialLineState('alice'), line, parsed, {...input, printedGroups: new Set()});
}
