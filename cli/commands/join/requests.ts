import {hostname} from 'node:os';
import type {Client} from '../../../source/chat/client/client.ts';
import {connectTimeoutAfter, ReplicaConnection} from '../../../source/chat/client/connection/connection.ts';
import type {OpenFailure} from '../../../source/chat/client/session/session-results.ts';
import type {Invitation, ReplicaAddress} from '../../../source/chat/model/configuration/cluster.ts';
import {type Credentials, helloOf} from '../../../source/chat/model/people/credentials.ts';
import type {DecodedInvitation} from '../../../source/chat/model/people/invitation.ts';
import {isNickOf} from '../../../source/chat/model/people/names.ts';
import type {KnownReplicas, Profile, Welcome} from '../../../source/chat/model/protocol/events.ts';
import type {Identity} from '../../../source/chat/model/protocol/identity.ts';
import {maxDeviceNameLength} from '../../../source/chat/model/state/request-schemas.ts';
import type {Denial} from '../../../source/chat/model/state/types.ts';
import {UserError} from '../../../source/common/errors.ts';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {isOutage} from '../../cluster/advice.ts';
import {withClient} from '../../cluster/cluster-access.ts';
import {nickOf} from '../../cluster/context.ts';
import {type JoinPlan, separateAdvice} from './plan.ts';

/** A key, and the person that the chat knows by it. */
export type CheckedKey = {readonly identity: Identity; readonly profile: Profile};

/** The chat has refused a key or an invitation. */
export class DeniedError extends UserError {
	readonly denial: Denial | undefined;

	constructor({reason, denial}: Pick<OpenFailure, 'reason' | 'denial'>, {nick = 'NAME'}: Invitation) {
		super(
			denial === 'invitationUsed'
				? `this invitation has already been used, possibly by somebody else: if a join was interrupted, repeat exactly that command; to add a device, run \`paxos-chat link\` on one that is in the chat; if you have used it over IRC or not at all, ask for a line from \`paxos-chat invite ${nick} --recover\`, which removes all devices of ${nick}`
				: reason,
		);
		this.denial = denial;
	}
}

/** The user's nick and access after an invitation was redeemed. `outcome` describes them to the user. */
export type Redeemed = {
	readonly nick: string;
	/** The id of the person that the key now acts as. */
	readonly person: string;
	readonly isReader: boolean;
	readonly outcome: string;
	/** The replicas that the cluster has reported, if it has. */
	readonly reported: KnownReplicas | undefined;
};

/**
 * Redeems an invitation, without changing anything on this device. Rejects with a UserError if it is refused.
 * A person who has a nick asks for that one, which leaves an invitation for any other name unused.
 */
export async function redeem(
	{context, invited}: JoinPlan,
	{identity, profile}: CheckedKey,
): Promise<Redeemed> {
	const {invitation} = invited;
	const {isLink, word} = invitation;
	const invitedNick = nickOf(context.flags, context.cluster);
	const nick = profile.nick ?? invitedNick;
	let reported: KnownReplicas | undefined;
	const {failure, person} = await withClient(
		context,
		{identity, invitation: word},
		async (client, withTimeout) => ({
			failure: await withTimeout(isLink ? addDevice(client, nick) : client.session(nick).open()).catch(
				(error: unknown) => {
					throw isOutage(error) ? unansweredError(client, error) : error;
				},
			),
			// A change of the profile precedes the result.
			person: client.store.profile?.person ?? '',
		}),
		{onReplicas: known => (reported = known)},
	);
	if (profile.nick !== null && !isNickOf(profile, invitedNick))
		throw new UserError(
			`you are ${nick} in this chat, so the invitation for ${invitedNick} was not used: for a second person, such as a bot, ${separateAdvice}`,
		);
	const isReader = failure?.denial === 'readOnly';
	if (failure && !isReader) throw new DeniedError(failure, invitation);
	const role = isLink ? `this is now a device of ${nick}` : `you are a member of the chat, as ${nick}`;
	return {nick, person, isReader, outcome: isReader ? 'you can read the chat' : role, reported};
}

/** Replaces the usual advice, whose commands cannot select a chat that this device has yet to join. */
const unansweredError = ({store}: Client, {exitCode}: UserError): UserError =>
	new UserError(
		`the chat has not answered in time (${store.connection.description}); it is safe to repeat this command with the same invitation`,
		exitCode,
	);

/**
 * Redeems a link. If it has lied about whose it is, removes the device again and rejects with a UserError.
 */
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

/**
 * Presents a key with the invitation, without redeeming it. A welcome from an up-to-date replica decides at
 * once. Otherwise the most common answer does, and a denial wins a tie. Rejects with a UserError unless it is
 * a welcome.
 */
export async function checkKey(
	{cluster, invitation}: DecodedInvitation,
	identity: Identity,
	secret?: Credentials['secret'],
): Promise<CheckedKey> {
	const credentials = {identity, invitation: invitation.word, secret};
	const upToDate = Promise.withResolvers<Profile>();
	const lagging: Profile[] = [];
	const failures: UserError[] = [];
	const attempts = cluster.replicas.map(address =>
		connectOnce(address, invitation, credentials).then(
			welcome => (welcome.mayLag ? lagging.push(welcome.profile) : upToDate.resolve(welcome.profile)),
			error => failures.push(error),
		),
	);
	const mostCommon = Promise.all(attempts).then(() => mostCommonAnswer(lagging, failures));
	return {identity, profile: await Promise.race([upToDate.promise, mostCommon])};
}

/**
 * Returns the latest of the profiles, unless one denial is at least as common, which is then thrown. Any
 * other refusal, such as that of a replica that is catching up, says nothing about the key.
 */
function mostCommonAnswer(profiles: readonly Profile[], failures: readonly UserError[]): Profile {
	const refusals = failures.filter(({exitCode}) => exitCode !== exitCodes.unreachable);
	const denials = refusals.filter(error => error instanceof DeniedError && error.denial);
	const groups = [...Map.groupBy(profiles.length > 0 ? denials : refusals, ({message}) => message).values()];
	const [largest = []] = groups.toSorted((one, other) => other.length - one.length);
	if (profiles.length > largest.length) return profiles.toSorted((one, other) => other.slot - one.slot)[0]!;
	if (largest.length > 0) throw largest[0];
	const reasons = failures.map(({message}) => message).sort();
	throw new UserError(
		`no replica is responding (${reasons.join(', ')}); ask the person who invited you`,
		exitCodes.unreachable,
	);
}

const otherCluster = 'the replicas belong to a different cluster than this invitation: ask for a new one';

function connectOnce(
	address: ReplicaAddress,
	invitation: Invitation,
	credentials: Credentials,
): Promise<Welcome & {readonly profile: Profile}> {
	return new Promise((resolve, reject) => {
		const connection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(Number.POSITIVE_INFINITY),
			hello: challenge => helloOf('client', credentials, challenge, address.certificate),
			// A restored cluster has a new id, so with TLS the certificate alone identifies the cluster.
			validateReplica: ({cluster}) =>
				address.certificate !== undefined || cluster === invitation.cluster ? undefined : otherCluster,
			onWelcome({profile, ...welcome}) {
				if (!profile) return connection.fail('the replica sent no profile');
				connection.close();
				resolve({...welcome, profile});
			},
			onServerEvent: () => {},
			onClosed(failure) {
				const {kind, reason} = failure;
				if (kind === 'otherCertificate') reject(new DeniedError({reason: otherCluster}, invitation));
				else if (connection.challenge !== null) reject(new DeniedError(failure, invitation));
				else reject(new UserError(`${formatAddress(address)} ${reason}`, exitCodes.unreachable));
			},
		});
	});
}
