/** Replaces `source/screen/message-text/packages.ts` in the browser, where the packages are part of the bundle. */
import {nameToEmoji} from 'gemoji';
import {LinkifyIt} from 'linkify-it';
import {Lexer} from 'marked';

export const loadLexer = () => Lexer;
export const loadLinkify = () => LinkifyIt;
export const loadEmoji = () => nameToEmoji;
