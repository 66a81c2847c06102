import type {BrowserOffers} from '../source/screen/cluster-view.ts';
import type {SlashName} from '../source/screen/slash-commands/slash-commands.ts';
import {addressedMode} from './mode.ts';
import {isCaptured} from './terminal.ts';

/** The commands that need neither a connection to the cluster nor a person. */
const forViewers: readonly SlashName[] = [
	...(['chat', 'split', 'monitor', 'log', 'events', 'pause', 'holes', 'status'] as const),
	...(['join', 'part', 'list', 'topic', 'who', 'unread', 'search', 'goto', 'select'] as const),
	...(['copy', 'more', 'plain', 'help', 'set', 'clear'] as const),
];
const notInPlayground: readonly SlashName[] = ['quit', 'editor', 'redact'];

/** Returns the commands, keys and settings that work in the playground or, with `isViewer`, in the viewer. */
export const offersOf = (isViewer: boolean): BrowserOffers => ({
	hasCommand: name =>
		(isViewer ? forViewers.some(each => each === name) : !notInPlayground.some(each => each === name)) &&
		// Browsers have no clipboard for a page that comes over plain HTTP.
		(name !== 'copy' || isSecureContext),
	// Both keys would quit.
	hasKey: key => key !== 'q' && key !== 'ctrl+c' && isCaptured(key),
	settings: ['theme', 'notices', 'sidebar'],
	searchLimit: `recent messages only${addressedMode() === 'live' ? '; open a room for more' : ''}`,
});
