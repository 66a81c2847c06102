import {dirname} from 'node:path';
import {makePrivate} from '../../../source/chat/admin/backup/private-source.ts';
import {finishReplacement} from '../../../source/chat/admin/backup/replace-cluster.ts';
import {type RestoredChat, restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {planConfig, type RestoreConfig} from '../../../source/chat/admin/backup/restore-config.ts';
import {describeFormer, findReplaced} from '../../../source/chat/admin/backup/set-aside.ts';
import {addressOf, type ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {readSecret, secretPath} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {writeConfig} from '../../../source/chat/model/configuration/write-config.ts';
import type {ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import {listMembers} from '../../../source/chat/server/list-members.ts';
import {hasMarker} from '../../../source/chat/storage/directory/local-storage.ts';
import {replicaIds} from '../../../source/chat/storage/directory/paths.ts';
import {exitCodes} from '../../../source/common/exit-codes.ts';
import {pathExists} from '../../../source/common/files/regular-file.ts';
import {shellQuote} from '../../../source/common/platform.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import {countOf} from '../../../source/common/text/count-of.ts';
import {joinWithAnd} from '../../../source/common/text/join-with-and.ts';
import {localTime} from '../../../source/common/text/local-time.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {programName} from '../../../source/program/program-name.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import type {Flags} from '../../arguments/flags.ts';
import {clusterFlags, enrollmentFlags} from '../../cluster/cluster-flags.ts';
import {isOnOneMachine, refuseJoined} from '../../cluster/context.ts';
import {kindLabels} from '../../cluster/invitations.ts';
import {log, printLine, printLines} from '../../output.ts';
import {isSamePath, restoreInPlace} from './in-place.ts';

/** `paxos-chat restore SOURCE`: creates a new cluster in DATA from a backup. */
export async function restore([source = '']: readonly string[], flags: Flags): Promise<number> {
	const {data, id, last, since, replace, asConfigured, dropInvitations} = flags;
	const config = configPathOf(flags);
	const target = {...flags, config};
	if (replace && (await finishReplacement(target)))
		printLine(`finished the interrupted restore into ${data}`);
	const plan = await planConfig(source, config, flags);
	const {cluster, newText, privateKey, damagedSecret} = plan;
	refuseJoined(cluster, flags);
	const options = {
		source,
		dataDirectory: data,
		cluster,
		privateKey,
		id,
		last,
		since,
		asConfigured,
		dropInvitations,
		mayDropAll: flags.force,
		log,
		async onCopied() {
			makePrivate(source, log);
			if (newText === undefined) return;
			const change = attempt(() => pathExists(config)) ? 'added the certificate' : `copied from ${source}`;
			await writeConfig(config, newText);
			printLine(`${config}: ${change}`);
		},
	};
	const isOwnData = isSamePath(source, data);
	const ranHere = (await replicaIds(systemDisk, data).catch(() => [])).filter(each => hasMarker(data, each));
	const restored = await (replace ? restoreInPlace(options, target) : restoreBackup(options));
	if (!restored) {
		printLine(
			isOwnData
				? `${data} was already restored, and has not run since, so it stays as it is; --force restores it again`
				: `${data} was already restored from ${source}, and stays as it is; --force restores it again, and loses all later messages`,
		);
		await printFormer(data);
		return exitCodes.success;
	}

	const {messages, extent, kept, gaps, isDamaged} = restored;
	const period =
		kept.first && kept.last ? `, from ${localTime(kept.first.at)} to ${localTime(kept.last.at)}` : '';
	printLine(
		`${data} is a new cluster with ${kept.count} of the ${countOf(extent.count, 'message')} of ${source}${period}, up to message ${messages}`,
	);
	if (replace) await printFormer(data);
	for (const gap of gaps) log(`not everything was restored: ${gap}`);
	if (restored.isUnconfirmedBackup)
		log(
			`warning: the backup ${source} was not confirmed, so it may lack even messages, revocations and redactions from before it was made: check the members; an older backup may lack more, even a confirmed one, so prefer another copy only if it has more than ${countOf(messages, 'message')}, or is a confirmed one that was made later`,
		);
	if (isOwnData) printLine('anything that this machine had missed is undone, including revocations');
	else warnOfOtherSource(restored, source);
	if (cluster.open)
		printLine(
			`the chat is open to everybody who can reach a replica${attempt(() => pathExists(config)) ? `; to close it, set "open": false in ${config}` : ''}`,
		);
	const {members, invitations} = listMembers(restored.members, Date.now());
	const nicks = members.map(({nick, devices: {length}}) =>
		length === 1 ? nick : `${nick} (${length} devices)`,
	);
	const invited = invitations.map(({name, kind}) => `${name} (${kindLabels[kind]})`);
	if (nicks.length > 0) printLine(`members: ${nicks.sort().join(', ')}`);
	if (invited.length > 0) printLine(`open invitations: ${invited.sort().join(', ')}`);
	if (dropInvitations) printLine('all unused invitations and links are void, including the read-only ones');
	if (members.length > 0 && !attempt(() => pathExists(config)))
		log(
			`${source} has no cluster.json, so members on other machines cannot connect: if there are any, restore a whole backup, or restore beside the chat's cluster.json, with --replace --force`,
		);
	const lockOut = explainLockOut(plan, source, flags);
	if (lockOut) log(`members cannot connect as before: ${lockOut}`);
	else if (damagedSecret !== undefined)
		log(`the private key in ${damagedSecret} is damaged, so this machine's copy of it was used`);
	// This machine's own chat keeps its addresses, unless cluster.json contradicts them.
	if (restored.areReplicasLogged && (!isOwnData || restored.replicas.some(overriddenBy(cluster))))
		printLines(describeAddresses(restored, cluster, flags));
	printLines(await nextSteps(restored, ranHere, flags));
	return isDamaged || (lockOut && damagedSecret) ? exitCodes.storageLost : exitCodes.success;
}

/** Says what a chat loses if it is restored from a backup, or from the data of another machine. */
function warnOfOtherSource({hasMajority, absentReplicas}: RestoredChat, source: string): void {
	if (!hasMajority) {
		const names = absentReplicas.toSorted((a, b) => a - b).map(id => `replica-${id}`);
		const lacking = names.length > 0 ? joinWithAnd(names) : 'the votes of a majority';
		log(
			`the last messages may be missing or different, as ${source} does not have ${lacking}: if another copy has more messages, restore that instead`,
		);
	}

	printLine(
		`anything revoked, unlinked or redacted after ${source} was written is back: repeat \`revoke\`, \`unlink\` and \`redact\``,
	);
}

async function printFormer(data: string): Promise<void> {
	const former = await findReplaced(data);
	if (former !== undefined) printLine(await describeFormer(former));
}

/** Returns the file that the restored cluster runs with, which may not exist yet. */
const configPathOf = ({chosenBy, config}: Flags): string =>
	chosenBy === 'default' || chosenBy === 'builtIn' ? 'cluster.json' : config;

function explainLockOut(
	{cluster, hasKey, privateKey, damagedSecret}: RestoreConfig,
	source: string,
	flags: Flags,
): string | undefined {
	const config = configPathOf(flags);
	if (cluster.replicas[0]!.certificate === undefined)
		return (
			(privateKey ?? damagedSecret) &&
			`the chat used TLS, but ${config} does not; unless you mean that, restore in an empty directory`
		);
	if (hasKey) return undefined;
	const renewal = privateKey
		? ''
		: `delete "certificate" from ${config}, run ${programName} secret${clusterFlags(flags)}, and `;
	const recovery =
		damagedSecret === undefined
			? `${source} lacks the TLS key; if another machine or a backup has the file "secret", put it in one directory with the log, and restore that instead`
			: `the private key in ${damagedSecret} is damaged; if another machine or backup has the file "secret", copy it to ${damagedSecret}, and restore again`;
	return `${recovery} with --replace --force; otherwise ${renewal}have members put the new "certificate" into their cluster.json`;
}

/**
 * Returns the numbered steps that start the new cluster. `ranHere` are the replicas that this machine has
 * run.
 */
async function nextSteps(
	{replicas, founders}: RestoredChat,
	ranHere: readonly ReplicaId[],
	flags: Flags,
): Promise<string[]> {
	const {data, secretFile = ''} = flags;
	const steps: Array<readonly [instruction: string, ...commands: string[]]> = [];
	const [secret, inUse] = await Promise.all([readSecret({data}), readSecret(flags).catch(() => undefined)]);
	const folder = dirname(secretFile);
	if (!inUse?.equals(secret!))
		steps.push([
			'before any replica starts, put the new secret in place',
			...(attempt(() => pathExists(folder)) ? [] : [`mkdir -p -m 700 ${shellQuote(folder)}`]),
			`cp -p ${shellQuote(secretPath({data}))} ${shellQuote(secretFile)}`,
		]);
	const [here, there] = [clusterFlags(flags), enrollmentFlags(flags)];
	const notes: string[] = [];
	if (isOnOneMachine({replicas})) steps.push(['start it', `${programName}${here}`]);
	else {
		// The steps name every host, because an address does not reveal whether it is this machine's.
		const {id, host} = replicas.find(({id}) => id === founders[0])!;
		const machines = Map.groupBy(replicas, place => place.host);
		const idsOn = (name: string) => machines.get(name)!.map(place => place.id);
		const others = [...machines.keys()].filter(name => name !== host);
		if (flags.asConfigured || !ranHere.includes(id))
			notes.push(
				`${data} has the storage of r${id}; if this is not ${host}, restore again with --replace --force and this machine's --id`,
			);
		steps.push([`on ${host}, start it`, `${programName} cluster ${idsOn(host).join(' ')}${here}`]);
		if (others.length > 0) steps.push([`on ${host}, print the ticket`, `${programName} ticket${here}`]);
		for (const name of others)
			steps.push([
				`on ${name}, paste the ticket, and start`,
				`${programName} enroll --id ${idsOn(name)[0]}${there} && ${programName} cluster ${idsOn(name).join(' ')}${there}`,
			]);
	}

	const lines = steps.flatMap(([instruction, ...commands], index) => [
		`${steps.length > 1 ? `${index + 1}. ` : ''}${instruction}:`,
		...commands.map(command => `     ${command}`),
	]);
	return [...notes, '', ...lines];
}

const overriddenBy = (cluster: ClusterConfig) => (place: ReplicaPlace) =>
	formatAddress(addressOf(cluster, place.id) ?? place) !== formatAddress(place);

function describeAddresses({replicas}: RestoredChat, cluster: ClusterConfig, flags: Flags): string[] {
	const config = configPathOf(flags);
	const isOverridden = overriddenBy(cluster);
	const list = replicas.map(place => {
		const origin = addressOf(cluster, place.id) && !isOverridden(place) ? config : 'the backup';
		return `r${place.id} at ${formatAddress(place)} (as in ${origin})`;
	});
	const lines = [`replicas: ${list.join(', ')}; --as-configured uses only those of ${config}`];
	if (replicas.some(isOverridden))
		lines.push(
			`${config} has other addresses under these ids, and overrides the log: check it before any replica starts`,
		);
	return lines;
}
