import {lazy} from '../lazy.ts';

declare const safe: unique symbol;
/**
 * Untrusted text that is safe to show in a terminal: it cannot move the cursor, change colours, or reorder or
 * hide text. A branded type, so that the compiler finds text that was not sanitized.
 */
export type SafeText = string & {readonly [safe]: true};

export type SafeTextOptions = {
	/** Preserves tabs, for text that is copied or exported. By default a tab becomes four spaces. */
	readonly keepsTabs?: boolean;
	/**
	 * Preserves U+200D where it spells a word, for text that we do not lay out ourselves: tmux miscounts its
	 * width. U+200C is always preserved there.
	 */
	readonly keepsJoiners?: boolean;
};

/** Sanitizes multi-line text, and truncates it to a length that no message reaches. */
export function safeText(text: string, options: SafeTextOptions = {}): SafeText {
	if (printableAscii.test(text)) return text as SafeText;
	return truncate(sanitize(text, options)) as SafeText;
}

/** Sanitizes text for a single line. Shows newlines as ⏎. */
export function safeLine(text: string, options: SafeTextOptions = {}): SafeText {
	if (printableAscii.test(text)) return text as SafeText;
	return truncate(sanitize(text, options).replaceAll('\n', '⏎')) as SafeText;
}

/**
 * Escapes characters that a terminal would interpret or hide as `\uXXXX`, except newlines, tabs, emoji and
 * the joiners that spell words. Unlike `safeText` it drops nothing.
 */
export const escapeUnprintable = (text: string): string => escapeUnless(keptOrUnprintable, text);

/** Like `escapeUnprintable`, but also escapes newlines, so that the text cannot forge a line of output. */
export const escapeLine = (text: string): string => escapeUnprintable(text).replace(/\n/g, escapeCodeUnit);

/** Like `JSON.stringify`, but escapes unprintable characters, including all joiners outside emoji. */
export const toSafeJson = (value: unknown): string => escapeUnless(emojiOrUnprintable, JSON.stringify(value));

/** Escapes the matches of `pattern`, except those of its first group. */
const escapeUnless = (pattern: () => RegExp, text: string): string =>
	printableAscii.test(text) || !anyUnprintable().test(text)
		? text
		: text.replace(pattern(), (match, kept?: string) => kept ?? match.replace(/./gs, escapeCodeUnit));

const escapeCodeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** In code points. It leaves room for a message of 4,096 tabs, expanded, with its labels and reactions. */
const maxCharacters = 65_536;
const printableAscii = /^[ -~]{0,4096}$/;

/**
 * Complete escape sequences (ECMA-48), so that no part of them remains in the text: CSI up to its final byte;
 * OSC, DCS, APC, PM and SOS up to their terminator or the end of the line. Introduced by ESC or by a single
 * C1 character.
 */
const escapeSequences = new RegExp(
	[
		'(?:\\u001b\\[|\\u009b)[0-?]*[ -/]*[@-~]?',
		'(?:\\u001b[\\]P_^X]|[\\u009d\\u0090\\u009f\\u009e\\u0098])' +
			'[^\\u0007\\u0018\\u001a\\u001b\\u009c\\n\\r\\u0085\\u2028\\u2029]*(?:\\u0007|\\u001b\\\\|\\u009c)?',
	].join('|'),
	'g',
);
const newlines = /\r\n|[\u0085\u2028\u2029]/g;
const controlCharacters = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g;
/** Private-use and unassigned characters: terminals disagree about their width. */
const unassignedCharacters = lazy(() => /[\p{Co}\p{Cn}]/gu);

/**
 * Matches keycaps and sequences of up to four joined emoji, the only places where variation selectors are
 * kept.
 */
const emoji =
	'(?:[0-9#*]\\ufe0f\\u20e3|\\p{Extended_Pictographic}(?:\\ufe0f|\\p{Emoji_Modifier})?' +
	'(?:\\u200d\\p{Extended_Pictographic}(?:\\ufe0f|\\p{Emoji_Modifier})?){0,3})';
/**
 * Invisible characters that can hide or reorder text: bidi marks, zero-width characters, fillers, tags, and
 * the controls for annotations and hieroglyphs.
 */
const invisible = '[\\p{Default_Ignorable_Code_Point}\\ufff9-\\ufffb\\u{13430}-\\u{1343f}]';
const unprintable = `${invisible}|${controlCharacters.source}|[\\u2028\\u2029\\p{Surrogate}]`;

const joiner = '[\\u200c\\u200d]';
/**
 * The scripts that spell words with joiners: Arabic (`Arab`) and the Indic ones, by their ISO 15924 codes.
 */
const joiningScripts = [
	'Arab',
	'Beng',
	'Deva',
	'Gujr',
	'Guru',
	'Knda',
	'Mlym',
	'Orya',
	'Sinh',
	'Taml',
	'Telu',
];
const inJoiningScript = `[${joiningScripts.map(script => `\\p{Script_Extensions=${script}}`).join('')}]`;
const joinable = `(?=\\p{L})${inJoiningScript}(?:${joiner}?(?=\\p{M})${inJoiningScript}){0,4}`;
/** Matches emoji, and one of `joiners` directly after a letter of those scripts or after one of its marks. */
const emojiOr = (joiners: string) => `${emoji}|${joiners}(?<=${joinable}.)`;

const keptOnScreenOrInvisible = lazy(() => new RegExp(`(${emojiOr('\\u200c')})|${invisible}`, 'gu'));
const keptOrInvisible = lazy(() => new RegExp(`(${emojiOr(joiner)})|${invisible}`, 'gu'));
/** Spares most texts the slow search for emoji, which matters only if they have something to escape. */
const anyUnprintable = lazy(() => new RegExp(unprintable, 'u'));
const keptOrUnprintable = lazy(() => new RegExp(`(${emojiOr(joiner)})|${unprintable}`, 'gu'));
const emojiOrUnprintable = lazy(() => new RegExp(`(${emoji})|${unprintable}`, 'gu'));
/** Stacked combining marks ("Zalgo" text) that would spill over neighbouring lines or the window frame. */
const excessMarks = lazy(() => new RegExp(`((?:\\p{M}${joiner}?){4})(?:\\p{M}${joiner}?)+`, 'gu'));
const marksWithoutBase = lazy(() => /^\p{M}+/gmu);

export function sanitize(text: string, {keepsTabs = false, keepsJoiners = false}: SafeTextOptions): string {
	return (
		text
			.toWellFormed()
			.replace(escapeSequences, '')
			.replace(newlines, '\n')
			.replaceAll('\t', keepsTabs ? '\t' : '    ')
			.replace(controlCharacters, control => controlPicture(control.charCodeAt(0)))
			.replace(unassignedCharacters(), '\ufffd')
			.replace(keepsJoiners ? keptOrInvisible() : keptOnScreenOrInvisible(), (_, kept?: string) => kept ?? '')
			// Normalize after stripping, which may have made separated characters adjacent.
			.normalize('NFC')
			.replace(marksWithoutBase(), '')
			.replace(excessMarks(), '$1')
	);
}

/** Makes control characters visible: ␛ for ESC, ␇ for BEL, … */
const controlPicture = (code: number): string => (code < 0x20 ? String.fromCharCode(0x2400 + code) : '␦');

function truncate(text: string): string {
	if (text.length <= maxCharacters) return text;
	const characters = Array.from(text);
	if (characters.length <= maxCharacters) return text;
	const shorter = characters.slice(0, maxCharacters - 1).join('');
	// Remove the joiner or selector of an emoji that was truncated.
	return `${shorter.replace(/[\u200d\ufe0f]+$/, '')}…`;
}
