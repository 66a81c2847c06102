/**
 * Lazily loads the packages that format, measure and compare text, which saves 50 ms at startup. Their
 * callers are synchronous, so `import()` cannot be used. This file is CommonJS because bundlers follow only a
 * real `require`.
 */

/** @returns {typeof import('marked').Lexer} */
exports.loadLexer = () => require('marked').Lexer;

/** @returns {typeof import('linkify-it').LinkifyIt} */
exports.loadLinkify = () => require('linkify-it').LinkifyIt;

/** @returns {Readonly<Record<string, string>>} The emoji by their shortcode names, without colons. */
exports.loadEmoji = () => require('gemoji').nameToEmoji;

/** @returns {typeof import('string-width').default} */
exports.loadStringWidth = () => require('string-width').default;

/** @returns {(text: string) => string} Replaces each character by the one that it can be confused with. */
exports.loadUnhomoglyph = () => require('unhomoglyph');
