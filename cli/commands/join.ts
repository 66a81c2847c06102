import {existsSync, renameSync, rmSync} from 'node:fs';
import {hostname} from 'node:os';
import {connectTimeoutAfter, ReplicaConnection} from '../../source/chat/client/connection.ts';
import {type Credentials, helloOf} from '../../source/chat/client/credentials.ts';
import {decodeInvitation, identityOfInvitation} from '../../source/chat/client/invitation.ts';
import type {ClusterConfig, Invitation, ReplicaAddress} from '../../source/chat/cluster.ts';
import {readConfig} from '../../source/chat/config.ts';
import {isDerivedName, resolveChat} from '../../source/chat/directory/chat-folder.ts';
import {hasIdentity, readStoredIdentity, replaceIdentity} from '../../source/chat/directory/identity-file.ts';
import {describeDenial} from '../../source/chat/protocol/event-text.ts';
import {createIdentity, type Identity} from '../../source/chat/protocol/identity.ts';
import {maxDeviceNameLength} from '../../source/chat/state/requests.ts';
import {type ChatFolder, chatNamed, joinedChats, setDefaultChat} from '../../source/common/config-path.ts';
import {messageOf, UserError} from '../../source/common/errors.ts';
import {isLoopback} from '../../source/common/local-address.ts';
import {programName} from '../../source/common/program-name.ts';
import {formatAddress} from '../../source/common/sockets/address.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {userDirectory} from '../../source/common/user-directory.ts';
import {writeUserFile} from '../../source/common/user-file.ts';
import type {Flags} from '../arguments/flags.ts';
import {withClient} from '../cluster/cluster-access.ts';
import {clusterFlags, nickOf, startAdvice} from '../cluster/cluster-flags.ts';
import {readLines} from '../line-mode/input-lines.ts';
import {log, printLine} from '../output.ts';

/**
 * `paxos-chat join`: redeems an invitation and adds its chat as the user's default. The invitation is
 * read from standard input, because command-line arguments are visible to other users.
 */
export async function join(_: readonly string[], flags: Flags): Promise<number> {
	const {text, cluster, invitation} = await readInvitation();
	const {folder, chat} = chooseFolder(cluster, flags.chat);
	// The inviter knows the key that IRC derives from an invitation, so it must never replace another.
	const enter = isTaken(folder) ? enterChat : addPerson;
	const redeem = invitation.isLink ? addDevice : enter;
	const {isReader, isUsedInIrc, nick} = await withStoredKey(folder, identity =>
		redeem(cluster, invitation, {identity, invitation: invitation.word}, flags),
	);
	const {cluster: id, word} = invitation;
	if (isUsedInIrc) replaceIdentity(folder.path, identityOfInvitation(word));
	const config = {...JSON.parse(text), invitation: {cluster: id, word, nick}};
	writeUserFile(folder.config, `${JSON.stringify(config, null, '\t')}\n`);
	if (folder.path !== chat.path) renameSync(folder.path, chat.path);
	setDefaultChat(chat.name);
	const command = `${programName}${clusterFlags({...flags, config: chat.config, data: 'data'})}`;
	printLine(
		isReader
			? `you can read the chat; to open it, run: ${command} --read-only`
			: `${invitation.isLink ? `this is now a device of ${nick}` : `you are a member of the chat, as ${nick}`}; to open it, run: ${command}`,
	);
	const others = joinedChats().flatMap(({name}) => (name === chat.name ? [] : [`--chat ${name}`]));
	printLine(
		`"${chat.name}" is now your default chat${others.length > 0 ? `; for another one, add ${others.join(' or ')}` : ''}`,
	);
	return 0;
}

const isTaken = ({path, config}: ChatFolder): boolean => existsSync(path) || existsSync(config);

/**
 * Returns the chat's present `folder`, and the `chat` that it becomes once joined. Throws a UserError if the wanted
 * name cannot be used.
 */
function chooseFolder(cluster: ClusterConfig, wanted?: string): Record<'folder' | 'chat', ChatFolder> {
	const {folder} = resolveChat(cluster);
	if (existsSync(folder.config)) {
		if (wanted === undefined || wanted === folder.name) return {folder, chat: folder};
		throw new UserError(`--chat: you have already joined this chat as "${folder.name}"; omit the flag`, 2);
	}

	if (wanted !== undefined) {
		if (isDerivedName(wanted))
			throw new UserError('--chat: names of 16 hex digits are reserved; choose another name', 2);
		const chat = chatNamed(wanted);
		if (!isTaken(chat)) return {folder, chat};
		// Joining again repairs a damaged configuration.
		if (!attempt(() => readConfig(chat.config))) return {folder: chat, chat};
		throw new UserError(`--chat: "${wanted}" is another chat; choose a new name`, 2);
	}

	const {host} = cluster.replicas[0]!;
	const name = isLoopback(host) ? 'local' : host.replaceAll(/[^\w.-]/g, '_').slice(0, 60);
	for (let count = 1; ; count++) {
		const chat = chatNamed(count === 1 ? name : `${name}-${count}`);
		if (!isTaken(chat) && !isDerivedName(chat.name)) return {folder, chat};
	}
}

/**
 * Calls `redeem` with this device's key for the chat. A new chat gets a random key, as does one that has removed the
 * device. The key is stored first, so that an attempt with an unknown outcome can be repeated.
 */
async function withStoredKey(
	folder: ChatFolder,
	redeem: (identity: Identity) => Promise<Entry>,
): Promise<Entry> {
	const isNew = !isTaken(folder);
	try {
		return await redeem(
			await readStoredIdentity(isNew || hasIdentity(folder.path) ? folder.path : userDirectory('DATA')),
		);
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		// An unused key would hide the account's, which the chat may know through a cluster.json elsewhere.
		if (isNew && error.exitCode !== unknownOutcomeCode) rmSync(folder.path, {recursive: true});
		if (error.message !== describeDenial('deviceRemoved')) throw error;
		const identity = createIdentity();
		replaceIdentity(folder.path, identity);
		return redeem(identity);
	}
}

type Entry = {readonly isReader: boolean; readonly nick: string; readonly isUsedInIrc?: true};

/** Redeems an invitation for a new member or reader. Rejects with a UserError if it is refused. */
async function addPerson(
	cluster: ClusterConfig,
	invitation: Invitation,
	credentials: Credentials,
	flags: Flags,
): Promise<Entry> {
	const enter = (credentials: Credentials) => enterChat(cluster, invitation, credentials, flags);
	const entry = await enter(credentials).catch((error: UserError) => error);
	if (!(entry instanceof Error)) return entry;
	if (entry.exitCode === unreachableCode) throw entry;
	// The user may already have redeemed the invitation over IRC, under an identity derived from it.
	const earlier = await enter({identity: identityOfInvitation(invitation.word)}).catch(() => undefined);
	if (!earlier) throw entry;
	return {...earlier, isUsedInIrc: true};
}

/** Redeems a link with this device's own key. Rejects with a UserError if it is refused. */
async function addDevice(
	cluster: ClusterConfig,
	invitation: Invitation,
	credentials: Credentials,
	flags: Flags,
): Promise<Entry> {
	await checkInvitation(cluster, invitation, credentials, flags);
	const nick = nickOf(flags, cluster);
	const name = hostname()
		.replaceAll(/[^\w.-]/g, '')
		.slice(0, maxDeviceNameLength);
	const failure = await withClient({cluster, flags}, credentials, (client, withTimeout) =>
		withTimeout(client.administer({type: 'addDevice', name}, nick)),
	);
	if (failure) throw new UserError(failure.reason);
	return {isReader: false, nick};
}

/**
 * Opens a session with the invitation. Rejects with a UserError if the user is not even allowed to read the
 * chat.
 */
async function enterChat(
	cluster: ClusterConfig,
	invitation: Invitation,
	credentials: Credentials,
	flags: Flags,
): Promise<Entry> {
	await checkInvitation(cluster, invitation, credentials, flags);
	return withClient({cluster, flags}, credentials, async (client, withTimeout) => {
		const session = client.session(nickOf(flags, cluster));
		const failure = await withTimeout(session.open());
		const isReader = failure?.denial === 'readOnly';
		if (failure !== undefined && !isReader) throw new UserError(failure.reason);
		return {isReader, nick: session.nick};
	});
}

const maxLineBytes = 65_536;

async function readInvitation() {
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

/**
 * Checks that a replica accepts the invitation, without redeeming it. Rejects with a UserError if none does.
 */
async function checkInvitation(
	cluster: ClusterConfig,
	invitation: Invitation,
	credentials: Credentials,
	flags: Flags,
): Promise<void> {
	const attempts = cluster.replicas.map(address => connectOnce(address, invitation, credentials));
	await Promise.any(attempts).catch(({errors}: AggregateError) => {
		const failures = errors as readonly UserError[];
		const answer = failures.find(({exitCode}) => exitCode !== unreachableCode);
		if (answer !== undefined) throw answer;
		const reasons = failures.map(({message}) => message).join(', ');
		throw new UserError(
			`no replica is responding (${reasons}); ${startAdvice(cluster, flags)}`,
			unreachableCode,
		);
	});
}

const unreachableCode = 3;
const unknownOutcomeCode = 4;
const otherCluster = 'the replicas belong to a different cluster than this invitation: ask for a new one';

function connectOnce(
	address: ReplicaAddress,
	invitation: Invitation,
	credentials: Credentials,
): Promise<void> {
	return new Promise((resolve, reject) => {
		const connection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(Number.POSITIVE_INFINITY),
			hello: challenge => helloOf('client', credentials, challenge, address.certificate),
			// A restored cluster has a new id, so with TLS the certificate alone identifies the cluster.
			validateReplica: ({cluster}) =>
				address.certificate !== undefined || cluster === invitation.cluster ? undefined : otherCluster,
			onWelcome() {
				connection.close();
				resolve();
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
