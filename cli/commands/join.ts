import {existsSync, renameSync, rmSync} from 'node:fs';
import {hostname} from 'node:os';
import type {Client} from '../../source/chat/client/client.ts';
import {connectTimeoutAfter, ReplicaConnection} from '../../source/chat/client/connection.ts';
import {helloOf} from '../../source/chat/client/credentials.ts';
import {
	type DecodedInvitation,
	decodeInvitation,
	identityOfInvitation,
	inviteeConfig,
} from '../../source/chat/client/invitation.ts';
import {isNickOf} from '../../source/chat/client/names.ts';
import type {OpenFailure} from '../../source/chat/client/session.ts';
import type {ClusterConfig, Invitation, ReplicaAddress} from '../../source/chat/cluster.ts';
import {readConfig} from '../../source/chat/config.ts';
import {optionalSecret} from '../../source/chat/directory/certificate.ts';
import {
	contextIn,
	foldersOf,
	holdsOtherChat,
	isDerivedName,
	isOpenedElsewhere,
	isSameChat,
	rememberedPath,
	resolveChat,
	separateMarkerPath,
	unusedFolder,
} from '../../source/chat/directory/chat-folder.ts';
import {readStoredIdentity, replaceIdentity} from '../../source/chat/directory/identity-file.ts';
import {readKnownReplicas} from '../../source/chat/directory/known-replicas.ts';
import {describeDenial} from '../../source/chat/protocol/event-text.ts';
import type {Profile} from '../../source/chat/protocol/events.ts';
import {createIdentity, type Identity} from '../../source/chat/protocol/identity.ts';
import {maxDeviceNameLength} from '../../source/chat/state/requests.ts';
import {
	type ChatFolder,
	chatNamed,
	chooseConfig,
	defaultChat,
	setDefaultChat,
} from '../../source/common/config-path.ts';
import {messageOf, UserError} from '../../source/common/errors.ts';
import {programName} from '../../source/common/program-name.ts';
import {formatAddress} from '../../source/common/sockets/address.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {writeUserFile} from '../../source/common/user-file.ts';
import type {Flags} from '../arguments/flags.ts';
import {withClient} from '../cluster/cluster-access.ts';
import {type Context, nickOf} from '../cluster/cluster-flags.ts';
import {readLines} from '../line-mode/input-lines.ts';
import {log, printLines} from '../output.ts';

/**
 * `paxos-chat join`: redeems an invitation, and adds its chat to this device. The invitation is read from standard
 * input, because command-line arguments are visible to other users.
 */
export async function join(_: readonly string[], flags: Flags): Promise<number> {
	printLines(await acceptInvitation(await readInvitation(), flags));
	return 0;
}

/**
 * Joins a chat, and resolves with the lines to print. An invitation is hostile input: it never replaces a working
 * key, renames a person, changes the default chat, or overrides the addresses of a chat that this device knows.
 */
export async function acceptInvitation(invited: DecodedInvitation, flags: Flags): Promise<readonly string[]> {
	const {cluster, invitation} = invited;
	const atHand = [attempt(() => readConfig(flags.config))].find(each => each && isSameChat(each, cluster));
	const hasSecret = (await optionalSecret(atHand ?? cluster, flags)) !== undefined;
	const folder =
		flags.chat === undefined ? resolveChat(cluster, {hasSecret}).folder : namedFolder(flags.chat, cluster);
	const stored = attempt(() => readConfig(folder.config));
	const known = stored ?? foldersOf(cluster)[0]?.stored;
	const wasOpened = atHand !== undefined || isOpenedElsewhere(cluster);
	// The id belongs with the addresses, since another one tells that a restore has outdated them.
	const token = {...invitation, cluster: (known?.invitation ?? invitation).cluster};
	const context = {...contextIn(folder, {...cluster, invitation: token}), flags};
	const isNew = !existsSync(folder.path) && (flags.chat !== undefined || !hasSecret);

	const kept = isNew ? undefined : await usableKey(context, invited, stored);
	if (stored && invitation.isLink && kept?.profile.nick === null)
		throw new UserError(
			`"${folder.name}" already has a key, which a link would hand to its maker: ${separateAdvice}`,
		);
	const key = kept ?? (await newKey(invited));
	// The key is stored first, so that an attempt with an unknown outcome can be repeated.
	if (!kept) replaceIdentity(folder.path, key.identity);
	if (isNew && flags.chat !== undefined) writeUserFile(separateMarkerPath(folder), '');
	const {nick, outcome, isReader} = await redeem(context, invitation, key).catch((error: UserError) => {
		// An unused key would hide the account's, which the chat may know through a cluster.json elsewhere.
		if (isNew && error.exitCode < unreachableCode) rmSync(folder.path, {recursive: true});
		throw error;
	});

	if (stored?.invitation && kept?.profile.nick)
		return [`you are already ${nick} in this chat; its addresses are up to date`];
	const addresses = known ?? (wasOpened ? asReported(context) : cluster);
	const config = inviteeConfig(addresses, {cluster: token.cluster, word: token.word, nick});
	writeUserFile(folder.config, `${JSON.stringify(config, null, '\t')}\n`);
	const {name, path} = isDerivedName(folder.name) ? unusedFolder(addresses) : folder;
	renameSync(folder.path, path);
	if (!stored && flags.chat === undefined && !defaultChat()) setDefaultChat(name);
	const isSelected = attempt(chooseConfig)?.config === chatNamed(name).config;
	return [
		`${outcome}; to open it, run: ${programName}${isSelected ? '' : ` --chat ${name}`}${isReader ? ' --read-only' : ''}`,
		defaultChat()?.name === name
			? `"${name}" is your default chat`
			: `to make it your default chat, run: ${programName} chats ${name}`,
	];
}

/** Replaces the invitation's replicas with those that the cluster has reported, if it has. */
function asReported(context: Context): ClusterConfig {
	const {cluster} = context;
	const path = rememberedPath(context);
	const reported = path && readKnownReplicas(path);
	if (!reported) return cluster;
	const replicas = reported.places.flatMap(place =>
		place.isLeaving ? [] : {...cluster.replicas[0]!, ...place},
	);
	return {...cluster, f: (replicas.length - 1) / 2, replicas};
}

/** Returns the folder that --chat names: a new one, one of this chat, or a damaged one, which joining repairs. */
function namedFolder(name: string, cluster: ClusterConfig): ChatFolder {
	if (isDerivedName(name))
		throw new UserError('--chat: names of 16 hex digits are reserved; choose another', 2);
	const folder = chatNamed(name);
	if (!holdsOtherChat(folder, cluster)) return folder;
	throw new UserError(`--chat: "${name}" is another chat; choose a new name`, 2);
}

/** A key, and the person that the chat knows by it. */
type CheckedKey = {readonly identity: Identity; readonly profile: Profile};

/** Resolves with the folder's key, or with undefined if it is of no more use. */
async function usableKey(
	{identityDirectory}: Context,
	invited: DecodedInvitation,
	stored: ClusterConfig | undefined,
): Promise<CheckedKey | undefined> {
	const key = await checkKey(invited, await readStoredIdentity(identityDirectory)).catch((error: Error) => {
		if (error.message === describeDenial('invitationUsed'))
			throw new UserError(`${error.message}; if you have used it over IRC, ${separateAdvice}`);
		if (error.message !== describeDenial('deviceRemoved')) throw error;
	});
	if (!key || key.profile.person === '') return undefined;
	// Whoever has seen an invitation knows the key that IRC derives from it, so no new person may get that key.
	const isDerived =
		stored?.invitation && identityOfInvitation(stored.invitation.word).word === key.identity.word;
	return isDerived && key.profile.nick === null ? undefined : key;
}

/** Resolves with a random key or, if the invitation was redeemed over IRC, with the one that is derived from it. */
async function newKey(invited: DecodedInvitation): Promise<CheckedKey> {
	const {isLink, word} = invited.invitation;
	const key = await checkKey(invited, isLink ? createIdentity() : identityOfInvitation(word));
	return key.profile.nick === null ? {...key, identity: createIdentity()} : key;
}

const separateAdvice = `run \`${programName} join --chat NAME\` with a new name`;

/**
 * Redeems an invitation, and saves the replicas that the cluster reports. Rejects with a UserError if it is refused.
 * A person who has a nick asks for that one, which leaves an invitation for any other name unused.
 */
async function redeem(context: Context, {isLink, word}: Invitation, {identity, profile}: CheckedKey) {
	const invitedNick = nickOf(context.flags, context.cluster);
	const nick = profile.nick ?? invitedNick;
	const failure = await withClient(context, {identity, invitation: word}, (client, withTimeout) =>
		withTimeout(isLink ? addDevice(client, nick) : client.session(nick).open()),
	);
	if (profile.nick !== null && !isNickOf(profile, invitedNick))
		throw new UserError(
			`you are ${nick} in this chat, so the invitation for ${invitedNick} was not used: for a second person, such as a bot, ${separateAdvice}`,
		);
	const isReader = failure?.denial === 'readOnly';
	if (failure && !isReader) throw new UserError(failure.reason);
	const role = isLink ? `this is now a device of ${nick}` : `you are a member of the chat, as ${nick}`;
	return {nick, isReader, outcome: isReader ? 'you can read the chat' : role};
}

/** Redeems a link. If it has lied about whose it is, removes the device again and rejects with a UserError. */
async function addDevice(client: Client, nick: string): Promise<OpenFailure | undefined> {
	const name = hostname()
		.replaceAll(/[^\w.-]/g, '')
		.slice(0, maxDeviceNameLength);
	const failure =
		(await client.administer({type: 'addDevice', name}, nick)) ?? (await client.session(nick).open());
	if (failure?.denial !== 'otherName') return failure;
	await client.administer({type: 'removeDevice', removed: (await client.untilProfile()).device}, nick);
	throw new UserError(
		`this line claims to be for a device of ${nick}, but belongs to somebody else: ask for a new one`,
	);
}

const maxLineBytes = 65_536;

async function readInvitation(): Promise<DecodedInvitation> {
	const isTerminal = process.stdin.isTTY === true;
	if (isTerminal) log('paste the invitation, then press Enter:');
	let text = '';
	for await (const line of readLines(process.stdin, maxLineBytes)) {
		const part = 'text' in line ? line.text.replaceAll(/\s/g, '') : '';
		// Rejoin lines that a mail client wrapped. Start over if the invitation is pasted again.
		text = part.startsWith('paxos-chat-') ? part : text + part;
		try {
			return decodeInvitation(text);
		} catch (error) {
			if (isTerminal && line.number === 1) log(`${messageOf(error)}; paste it again, or press Ctrl+C`);
		}
	}

	return decodeInvitation(text);
}

/** Presents a key with the invitation, without redeeming it. Rejects with a UserError if no replica accepts them. */
function checkKey({cluster, invitation}: DecodedInvitation, identity: Identity): Promise<CheckedKey> {
	const attempts = cluster.replicas.map(address => connectOnce(address, invitation, identity));
	return Promise.any(attempts).catch(({errors}: AggregateError) => {
		const failures = errors as readonly UserError[];
		const answer = failures.find(({exitCode}) => exitCode !== unreachableCode);
		if (answer !== undefined) throw answer;
		const reasons = failures.map(({message}) => message).join(', ');
		throw new UserError(
			`no replica is responding (${reasons}); ask the person who invited you`,
			unreachableCode,
		);
	});
}

const unreachableCode = 3;
const otherCluster = 'the replicas belong to a different cluster than this invitation: ask for a new one';

function connectOnce(
	address: ReplicaAddress,
	invitation: Invitation,
	identity: Identity,
): Promise<CheckedKey> {
	const credentials = {identity, invitation: invitation.word};
	return new Promise((resolve, reject) => {
		const connection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(Number.POSITIVE_INFINITY),
			hello: challenge => helloOf('client', credentials, challenge, address.certificate),
			// A restored cluster has a new id, so with TLS the certificate alone identifies the cluster.
			validateReplica: ({cluster}) =>
				address.certificate !== undefined || cluster === invitation.cluster ? undefined : otherCluster,
			onWelcome({profile}) {
				if (!profile) return connection.fail('the replica sent no profile');
				connection.close();
				resolve({identity, profile});
			},
			onServerEvent: () => {},
			onClosed({kind, reason}) {
				if (kind === 'otherCertificate') reject(new UserError(otherCluster));
				else if (connection.challenge !== null) reject(new UserError(reason));
				else reject(new UserError(`${formatAddress(address)} ${reason}`, unreachableCode));
			},
		});
	});
}
