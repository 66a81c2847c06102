/**
 * The command types of `byType` are part of the replicated state. If each node consulted its own table, a new
 * command would succeed on the upgraded nodes and fail on the others.
 */

import {joinWithAnd} from '../../common/text/join-with-and.ts';
import {typesOf} from '../by-type.ts';
import {refusal} from '../node-errors.ts';
import {type VersionOptions, versionsOf} from '../versions.ts';
import type {Outcome} from './outcome.ts';

/** The options that say which commands a program implements. */
export type ProgramOptions = VersionOptions & {readonly apply: object};

/** A version and its command types, which are absent if its `apply` was not made by `byType`. */
export type VersionTypes = {readonly version: number; readonly commandTypes?: readonly string[] | undefined};

/** A longer type is truncated in an error, because outcomes are part of the replicated state. */
const maxQuotedLength = 100;

const quote = (types: readonly string[]): string =>
	joinWithAnd(types.map(type => JSON.stringify(type.slice(0, maxQuotedLength))));

/** Throws if the program's table lacks one of the types. `holder` names what lists them. */
export function assertHandled(
	{apply}: ProgramOptions,
	{commandTypes = []}: VersionTypes,
	holder: string,
): void {
	const own = typesOf(apply) ?? commandTypes;
	const missing = commandTypes.filter(type => !own.includes(type));
	if (missing.length > 0)
		throw refusal(
			'INCOMPATIBLE_CODE',
			`this code has no handler for ${quote(missing)}, which ${holder} lists: start this node with a handler for every listed type`,
		);
}

/** Like `assertHandled`, but also throws if the table has grown without a new version. */
export function assertTableFits(program: ProgramOptions, listed: VersionTypes, holder: string): void {
	assertHandled(program, listed, holder);
	const {commandTypes, version} = listed;
	if (!commandTypes || versionsOf(program).latest > version) return;
	const added = typesOf(program.apply)?.filter(type => !commandTypes.includes(type)) ?? [];
	if (added.length > 0)
		throw refusal(
			'INCOMPATIBLE_CODE',
			`this code handles ${quote(added)}, which ${holder} does not list for version ${version}: a new type of command needs a higher \`version\``,
		);
}

/** Returns the outcome of a command whose type is not listed; undefined if it may be applied. */
export function refuseUnlisted(command: unknown, {commandTypes, version}: VersionTypes): Outcome | undefined {
	if (!commandTypes) return undefined;
	const {type} = (command ?? {}) as {readonly type?: unknown};
	const code = 'UNKNOWN_COMMAND';
	if (typeof type !== 'string' && typeof type !== 'number')
		return {code, message: 'the command has no `type`'};
	if (commandTypes.includes(`${type}`)) return undefined;
	return {
		code,
		message: `there is no command of the type ${quote([`${type}`])} in version ${version}: if it is new, retry once the cluster has been upgraded`,
	};
}
