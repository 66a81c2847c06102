import {existsSync} from 'node:fs';
import {homedir} from 'node:os';
import {dirname, isAbsolute, relative, resolve} from 'node:path';
import type {RestoredChat} from '../../../source/chat/backup/restore.ts';
import {secretPath} from '../../../source/chat/directory/cluster-secret.ts';
import {knownReplicasPath} from '../../../source/chat/directory/known-replicas.ts';
import {hasStorage} from '../../../source/chat/directory/local-storage.ts';
import {joinWithAnd} from '../../../source/common/join-with-and.ts';
import {shellQuote} from '../../../source/common/platform.ts';
import {programName} from '../../../source/common/program-name.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {type ClusterSelection, clusterFlags} from '../../cluster/cluster-flags.ts';

/** A host with its replicas. */
export type ReplicaHost = {readonly host: string; readonly ids: readonly ReplicaId[]};
type Step = {readonly action: string; readonly commands: readonly string[]};

/** Whether the replicas read their secret from another file than the one that the restore has written. */
export const hasSeparateSecret = ({data, secretFile}: ClusterSelection): boolean =>
	secretFile !== undefined && resolve(secretFile) !== resolve(secretPath({data}));

/**
 * Returns the lines that tell an operator how to start a restored cluster on several machines. `founder` has the new
 * storage. The steps name every host, because an address does not reveal whether it is this machine's.
 */
export function restoreChecklist(
	{areReplicasLogged}: RestoredChat,
	founder: ReplicaHost,
	others: readonly ReplicaHost[],
	flags: ClusterSelection,
): readonly string[] {
	const {data, config} = flags;
	const secret = secretPath(flags);
	const lists = areReplicasLogged ? [knownReplicasPath(data)] : [];
	const {theirs, moveTheirData} = selectForOthers(flags);
	const copy = {
		action: `on ${founder.host}, copy the new secret and ${config} to ${hostsOf(others)}; tar lists them:`,
		commands: others.map(({host}) => copyCommand([config, secret, ...lists], secret, host)),
	};
	// Without --config, a machine that has missed the copy would found a chat from the built-in file.
	const starts = others.map(machine => startStep(machine, {...theirs, chosenBy: 'config'}));
	const steps: readonly Step[] = [
		{action: `on ${hostsOf(others)}, stop any old replica:`, commands: [stopCommand(theirs)]},
		{
			action: `on ${hostsOf(others)}, move any old data aside, keeping a copy of ${config}:`,
			commands: [moveTheirData, setAsideCommand(shellQuote(config), 'cp -p')],
		},
		...(hasSeparateSecret(flags) ? secretSteps(founder, others, flags) : []),
		copy,
		startStep(founder, flags),
		...starts,
	];
	const numberOf = (step: Step) => steps.indexOf(step) + 1;

	const sharers = withOwnDirectories(founder, others, flags);
	const sharedSteps = [
		...sharers.map(({host, own}) => ({
			action: `instead of steps 1 and 2, on ${host}:`,
			commands: [prepareCommand(own, lists)],
		})),
		{action: `skip step ${numberOf(copy)}`, commands: []},
		...sharers.map((machine, index) => ({
			action: `instead of step ${numberOf(starts[index]!)}, on ${machine.host}:`,
			commands: [startCommand(machine, machine.own)],
		})),
	];
	const choices = others.map(({host, ids}) => `--id ${ids[0]} on ${host}`).join(', ');
	return [
		'',
		'to start the cluster, do each step once, in the same folder on every machine',
		'correct the paths for any machine that has another --data or --secret-file',
		`if the machines share this folder, see note A first; if this is not ${founder.host}, note B`,
		...steps.flatMap(step => linesOf(`${numberOf(step)}. `, step)),
		'',
		'note A: in a shared folder, each machine needs its own --data (adjust the names)',
		...sharedSteps.flatMap(step => linesOf('- ', step)),
		'',
		`note B: if this is not ${founder.host}, and ${founder.host} does not share this folder, move ${data} aside, and restore again with ${choices}`,
	];
}

/**
 * Returns the flags of the other machines, and the command that moves their data aside. If a variable names the
 * directory here, they go by their own variables, unless the secret is copied into that directory.
 */
function selectForOthers(flags: ClusterSelection) {
	const variable = process.env.PAXOS_CHAT_DATA;
	if (!(hasSeparateSecret(flags) && variable && resolve(variable) === resolve(flags.data)))
		return {theirs: flags, moveTheirData: setAsideCommand(shellQuote(flags.data))};
	const moveTheirData = `old=\${PAXOS_CHAT_DATA:-data}; ${setAsideCommand(`"\${old%/}"`)}`;
	return {theirs: {...flags, data: 'data'}, moveTheirData};
}

const startStep = (machine: ReplicaHost, flags: ClusterSelection): Step => ({
	action: `on ${machine.host}, start ${joinWithAnd(machine.ids.map(id => `r${id}`))}:`,
	commands: [startCommand(machine, flags)],
});

const hostsOf = (machines: readonly ReplicaHost[]): string => joinWithAnd(machines.map(({host}) => host));

const linesOf = (marker: string, {action, commands}: Step): readonly string[] => [
	marker + action,
	...commands.map(command => `     ${command}`),
];

function secretSteps(
	founder: ReplicaHost,
	others: readonly ReplicaHost[],
	flags: ClusterSelection,
): readonly Step[] {
	const secret = secretPath(flags);
	return [
		{
			action: `on ${hostsOf([founder, ...others])}, move any old secret aside:`,
			commands: [setAsideCommand(shellQuote(secret))],
		},
		{
			action: `on ${founder.host}, put the new secret in its place:`,
			commands: [withRefusalMessage(installCommand(secretPath({data: flags.data}), secret), secret)],
		},
	];
}

/**
 * Gives each machine the flags that it needs in a shared folder, where by convention one machine, usually that of r0,
 * keeps its storage and the secret in `data`, and the others use `data-ID`.
 */
function withOwnDirectories(founder: ReplicaHost, others: readonly ReplicaHost[], flags: ClusterSelection) {
	const secretFile = secretPath(flags);
	const base = flags.data.replace(new RegExp(`-${founder.ids[0]}$`), '');
	const isBaseFree = base !== flags.data && resolve(base) === resolve(dirname(secretFile));
	const keeper =
		others.find(({ids}) => ids.some(id => hasStorage(base, id))) ??
		others.find(({ids}) => ids[0] === 0 && !existsSync(base));
	return others.map(machine => {
		const data = isBaseFree && machine === keeper ? base : `${base}-${machine.ids[0]}`;
		return {...machine, own: {...flags, data, secretFile}};
	});
}

const stopCommand = (flags: ClusterSelection): string =>
	`${programName} stop --if-running${clusterFlags({...flags, secretFile: undefined})}`;

export const startCommand = ({ids}: ReplicaHost, flags: ClusterSelection): string =>
	`${programName} cluster ${ids.join(' ')}${clusterFlags(flags)}`;

/** Sets a machine's old directory in a shared folder aside, and gives the new one any list of replicas. */
function prepareCommand(own: ClusterSelection, lists: readonly string[]): string {
	const copies = lists.map(list => installCommand(list, knownReplicasPath(own.data)));
	return [stopCommand(own), setAsideCommand(shellQuote(own.data)), ...copies].join(' && ');
}

/** Moves or copies a path, if it exists, to a name with the date. */
const setAsideCommand = (quotedPath: string, how: 'mv -n' | 'cp -p' = 'mv -n'): string =>
	`if test -e ${quotedPath}; then ${how} ${quotedPath} ${quotedPath}.$(date +%F-%H%M%S); fi`;

/** Copies a file on one machine, unless the target exists. Its directory may be gone. */
const installCommand = (from: string, to: string): string =>
	`mkdir -p -m 700 ${shellQuote(dirname(to))} && test ! -e ${shellQuote(to)} && cp -p ${shellQuote(from)} ${shellQuote(to)}`;

/** Copies files with their modes to the same paths on a host, unless that still has a secret. */
function copyCommand(files: readonly string[], secret: string, host: string): string {
	// Without P, tar would make such paths relative to the folder.
	const keepPaths = files.some(leadsOutside) ? 'P' : '';
	const enter = files.every(isAbsolute) ? '' : enterSameFolder();
	const remote = `umask 077 && ${enter}test ! -e ${shellQuote(secret)} && tar xpv${keepPaths}`;
	const pack = `tar ch${keepPaths} ${files.map(shellQuote).join(' ')}`;
	return withRefusalMessage(`${pack} | ssh ${shellQuote(host)} ${shellQuote(remote)}`, host);
}

/**
 * Makes a failed copy of the secret name its target, a host or a file, and exit with 1. The message advises no steps,
 * because a repeated copy is refused too, and repeating the earlier steps would then move the restored data aside.
 */
function withRefusalMessage(copy: string, target: string): string {
	const message = `NOT copied to ${shellQuote(target)}: a secret is already there, or the copy failed`;
	return `${copy} || sh -c ${shellQuote(`echo ${message} >&2; exit 1`)}`;
}

const leadsOutside = (path: string): boolean => isAbsolute(path) || path.split('/').includes('..');

/** Returns the commands that lead from the home folder, where ssh starts, to the same folder as this process's. */
function enterSameFolder(): string {
	const fromHome = relative(attempt(homedir) ?? '/', process.cwd());
	const folder = shellQuote(leadsOutside(fromHome) ? process.cwd() : `./${fromHome}`);
	return fromHome === '' ? '' : `mkdir -p ${folder} && cd ${folder} && `;
}
