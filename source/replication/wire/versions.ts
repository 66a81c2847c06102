import {protocolVersion} from '../../chat/protocol/events.ts';

/**
 * Two releases that follow each other work together: each speaks its own version of the protocol and the one before.
 * The dialer names its version in the query of the connection, and the challenge says which one both use.
 * Version 16 names none, and knows no other.
 */
const previousVersion = protocolVersion - 1;

/** The highest version that both ends speak. `announced`: untrusted. */
export const chooseVersion = (announced: unknown): number =>
	Number(announced) >= protocolVersion ? protocolVersion : previousVersion;

export const isSpoken = (version: number): boolean =>
	version === protocolVersion || version === previousVersion;

/** Why two programs cannot work together, and which one to update. It follows the name of the other. */
export function describeMismatch(version: number): string {
	const versions = `speaks protocol ${version}, and this program ${previousVersion} and ${protocolVersion}`;
	return version < previousVersion
		? `${versions}: update it to the release between them first, and then to this one`
		: `${versions}: update this program to the release between them first, and then to that one`;
}
