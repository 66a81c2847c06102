import {foldName} from '../chat/model/state/rooms.ts';

/**
 * The length in bytes above which a group is not shown as a query. A NICK line must have room for two
 * pseudo-nicks and a host.
 */
const maxPseudoNickBytes = 230;
/** Maximum number of group queries remembered per device. The least recently used are evicted first. */
const keptQueries = 20;

/** HexChat keeps 63 bytes of a nick, or up to three fewer so as not to split a letter. */
const cutNickBytes = {min: 60, max: 63};

/**
 * Returns the nicks in a message's target: two for the group `ann+bob`. Split before folding, which can add a
 * `+`.
 */
export const nicksIn = (target: string): readonly string[] => target.replace(/^\[(.*)\]$/s, '$1').split('+');

/**
 * Returns the name of the query with these people: `ann+bob` for a group, and the nick itself for one person.
 * A name that a client may cut is in brackets, which no nick has, so that its remainder names nobody.
 */
export function pseudoNickOf(nicks: readonly string[]): string {
	const name = nicks.toSorted((one, other) => (foldName(one) < foldName(other) ? -1 : 1)).join('+');
	return nicks.length > 1 && Buffer.byteLength(name) >= cutNickBytes.min ? `[${name}]` : name;
}

/**
 * Whether a target lacks its closing bracket, or has no brackets and the length to which a client cuts a
 * name.
 */
export function mayBeCut(target: string): boolean {
	if (target.startsWith('[')) return !target.endsWith(']');
	const bytes = Buffer.byteLength(target);
	return target.includes('+') && bytes >= cutNickBytes.min && bytes <= cutNickBytes.max;
}

/** Whether a group's name begins with a target that may be cut, with or without its bracket. */
export function startsWithCut(pseudoNick: string, target: string): boolean {
	const bare = (name: string) => foldName(name.replace(/^\[/, ''));
	return pseudoNick.startsWith('[') && bare(pseudoNick).startsWith(bare(target));
}

export const fitsQuery = (pseudoNick: string): boolean => Buffer.byteLength(pseudoNick) <= maxPseudoNickBytes;

/**
 * Records that a client shows the group `key` as `pseudoNick` from now on. `queries` maps the pseudo-nicks
 * that it has seen to the groups that they last stood for. Returns the group's previous pseudo-nick, if that
 * was another.
 */
export function moveQuery(queries: Map<string, string>, key: string, pseudoNick: string): string | undefined {
	const [former = pseudoNick] = [...queries].find(([, each]) => each === key) ?? [];
	queries.delete(former);
	queries.set(pseudoNick, key);
	if (queries.size > keptQueries) queries.delete(queries.keys().next().value!);
	return former === pseudoNick ? undefined : former;
}
