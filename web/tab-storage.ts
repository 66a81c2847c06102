/**
 * Keeps texts for this tab: they survive reloads and navigation, but are not shown to the next user of the
 * browser.
 */
import {attempt} from '../source/common/system-errors.ts';

/** Returns undefined if nothing is stored, or if the browser blocks storage. */
export const recall = (name: string): string | undefined =>
	attempt(() => sessionStorage.getItem(`paxos-chat ${name}`)) ?? undefined;

export const remember = (name: string, text: string): void =>
	attempt(() => sessionStorage.setItem(`paxos-chat ${name}`, text));
