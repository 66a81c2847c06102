import {nameKeyOf} from '../protocol/names.ts';
import type {PersonNames} from '../state/members.ts';
import {includesName, isNickOf, nicksOf} from './names.ts';

/**
 * Like `isNickOf`, but also accepts a look-alike, because a rename to one replaces the old spelling instead
 * of keeping it as a former nick. Use it only for a name that this person is known to have used.
 */
export const wasNickOf = (names: PersonNames, name: string): boolean =>
	isNickOf(names, name) || nicksOf(names).map(nameKeyOf).includes(nameKeyOf(name));

/** Returns a notice if `nick` replaces a look-alike among the names that its owner had `before`. */
export function describeRespelling(before: PersonNames | null | undefined, nick: string): string | undefined {
	const old = before && nicksOf(before).find(each => nameKeyOf(each) === nameKeyOf(nick));
	if (!old || includesName([old], nick)) return undefined;
	return `${nick} looks like ${old} and has replaced it, so nobody can write to ${old}; to undo this: /nick ${old}`;
}
