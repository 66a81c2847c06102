/**
 * Lazily loads the message formatting packages, which saves 40 ms at startup. Rendering is synchronous, so
 * `import()` cannot be used. The browser bundle replaces this file with `web/text-packages.ts`.
 */
import {createRequire} from 'node:module';

const require = createRequire(import.meta.url);

export const loadLexer = (): typeof import('marked').Lexer => require('marked').Lexer;
export const loadLinkify = (): typeof import('linkify-it').LinkifyIt => require('linkify-it').LinkifyIt;
/** Returns the emoji by their shortcode names, without colons. */
export const loadEmoji = (): Readonly<Record<string, string>> => require('gemoji').nameToEmoji;
