import {maxTextBytes} from '../../chat/model/protocol/limits.ts';

/** Returns why a text is too long for an edit, which cannot be split, or null if it fits. */
export function refusalOfEdit(text: string): string | null {
	const bytes = Buffer.byteLength(text);
	return bytes > maxTextBytes
		? `this edit has ${bytes} bytes, but a message holds ${maxTextBytes}: shorten it`
		: null;
}
