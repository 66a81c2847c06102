import {messageOf} from '../common/errors.ts';
import type {Slot} from '../consensus/index.ts';
import {refusal} from './node-errors.ts';

/**
 * The version of the wire protocol, which is independent of the application's `version`. Nodes of protocol 1
 * are refused, because they would compute other results from the same log.
 */
export const nodeProtocolVersion = 2;

/** The options that say which versions of the state machine a program implements. */
export type VersionOptions = {
	readonly version?: number | undefined;
	readonly oldestVersion?: number | undefined;
};

export const versionsOf = ({version = 1, oldestVersion = 1}: VersionOptions) => ({
	oldest: oldestVersion,
	latest: version,
});

/** Throws unless the program implements `version`. `holder` names what has that version. */
export function assertImplemented(options: VersionOptions, version: number, holder: string): void {
	const {oldest, latest} = versionsOf(options);
	if (version >= oldest && version <= latest) return;
	const implemented = oldest === latest ? `only version ${latest}` : `versions ${oldest} to ${latest}`;
	const advice =
		version > latest
			? `a version that is in effect cannot be lowered, so start this node with code that implements version ${version}`
			: `start this node with code that still implements version ${version}, and raise \`oldestVersion\` only once every node has a snapshot of version ${oldest}`;
	throw refusal(
		'INCOMPATIBLE_CODE',
		`${holder} has version ${version}, but this code implements ${implemented}: ${advice}`,
	);
}

export const upgradeFailed = (from: number, to: number, slot: Slot, cause: unknown): Error =>
	refusal(
		'UPGRADE_FAILED',
		`\`upgrade\` from version ${from} to ${to} failed at slot ${slot}: ${messageOf(cause)}; nothing is lost: start this node with code for version ${to} whose \`upgrade\` succeeds`,
		{cause},
	);
