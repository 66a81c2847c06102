import {renameSync, rmSync} from 'node:fs';
import {dirname} from 'node:path';
import {isDerivedName, isSeparate, unusedFolder} from '../../../source/chat/device/chat-folder.ts';
import {
	type ChatFolder,
	chatNamed,
	chooseConfig,
	defaultChat,
	setDefaultChat,
} from '../../../source/chat/device/config-path.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {type DecodedInvitation, decodeInvitation} from '../../../source/chat/model/people/invitation.ts';
import {isNickOf} from '../../../source/chat/model/people/names.ts';
import {UserError} from '../../../source/common/errors.ts';
import {flushParent} from '../../../source/common/files/user-file.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import {programName} from '../../../source/program/program-name.ts';
import type {Flags} from '../../arguments/flags.ts';
import {isOutage} from '../../cluster/advice.ts';
import {noteOnNewDefault} from '../../cluster/new-default.ts';
import {readTokenText} from '../../input/token-input.ts';
import {printLines} from '../../output.ts';
import {compareAddresses, describeIgnored, saveConfig, saveReported} from './addresses.ts';
import {installKey, keyToKeep, stagedKey} from './key.ts';
import {type JoinPlan, planJoin, refuseOthersFolder} from './plan.ts';
import {DeniedError, type Redeemed, redeem} from './requests.ts';

/**
 * `paxos-chat join`: redeems an invitation, and adds its chat to this device. The invitation is read from
 * standard input, because command-line arguments are visible to other users.
 */
export async function join(_: readonly string[], flags: Flags): Promise<void> {
	const text = await readTokenText('invitation', decodeInvitation);
	printLines(await acceptInvitation(decodeInvitation(text), flags));
}

/**
 * Joins a chat, and resolves with the lines to print. An invitation is hostile input: it never chooses a key,
 * replaces a working one, renames a person, or replaces the default chat. Only with --force does it override
 * the addresses of a chat that this device knows. A new key enters its folder only after the chat has
 * accepted it.
 */
export async function acceptInvitation(invited: DecodedInvitation, flags: Flags): Promise<readonly string[]> {
	const plan = await planJoin(invited, flags);
	return carryOut(plan).catch((error: unknown) => {
		// After a move, the known addresses lead nowhere, to another chat, or to a replica that was left behind.
		const mayBeStale = error instanceof DeniedError || isOutage(error);
		if (!plan.ignored || !mayBeStale) throw error;
		throw new UserError(
			`${error.message}; ${describeIgnored(plan.ignored.replicas, flags.chat)}`,
			error.exitCode,
		);
	});
}

async function carryOut(plan: JoinPlan): Promise<readonly string[]> {
	const {invited} = plan;
	const {flags} = plan.context;
	const kept = await keyToKeep(plan);
	const person = kept?.profile.nick ? kept.profile : undefined;
	if (!person) refuseOthersFolder(plan);
	const key = kept ?? (await stagedKey(plan));
	const redeemed = await redeem(plan, key);
	// Each of these steps may follow an interrupted join that has already taken the earlier ones.
	if (!kept) installKey(plan, key.identity, redeemed.person);
	const earlier = person && plan.stored?.invitation;
	const isSaved = earlier && isNickOf(person, earlier.nick ?? redeemed.nick);
	saveReported(plan, redeemed);
	if (!isSaved || flags.force) saveConfig(plan, (earlier ?? invited.invitation).word, redeemed);
	flushEarlierWrites(plan.context.folder);
	rmSync(plan.staging.path, {recursive: true, force: true});
	const previousDefault = attempt(defaultChat)?.name;
	const name = nameChat(plan);
	const {notes, isUpToDate} = compareAddresses(plan, chatNamed(name), redeemed);
	const isNewDefault = attempt(defaultChat)?.name !== previousDefault;
	if (!isSaved || name !== plan.context.folder.name || isNewDefault)
		return [
			...describeJoined(name, redeemed),
			...(isNewDefault ? noteOnNewDefault(chatNamed(name)) : []),
			...notes,
		];
	const status = isUpToDate ? '; its addresses are up to date' : '';
	return [`you are already ${redeemed.nick} in this chat${status}`, ...notes];
}

/**
 * Returns the name by which the chat is selected from now on. The account's first own chat becomes the
 * default.
 */
function nameChat({context: {flags, folder}}: JoinPlan): string {
	const isOwn = flags.chat === undefined && !isSeparate(folder);
	const {name, path} = isDerivedName(folder.name) ? unusedFolder(readConfig(folder.config)) : folder;
	renameSync(folder.path, path);
	flushParent(path);
	// A default that cannot be read is not replaced.
	if (isOwn && attempt(() => defaultChat() === undefined)) setDefaultChat(name);
	return name;
}

/**
 * Syncs a chat's folder, and the user's directory, which has the choice of the default chat. A repeated join
 * skips the files that a failed one has written, although their sync may have been the failure.
 */
function flushEarlierWrites({config, path}: ChatFolder): void {
	flushParent(config);
	flushParent(dirname(path));
}

function describeJoined(name: string, {outcome, isReader}: Redeemed): readonly string[] {
	const isSelected = attempt(chooseConfig)?.config === chatNamed(name).config;
	return [
		`${outcome}; to open it, run: ${programName}${isSelected ? '' : ` --chat ${name}`}${isReader ? ' --read-only' : ''}`,
		attempt(defaultChat)?.name === name
			? `"${name}" is your default chat`
			: `to make it your default chat, run: ${programName} chats ${name}`,
	];
}
