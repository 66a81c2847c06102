import {builtInConfig, usualConfig} from '../source/common/config-path.ts';
import {UserError} from '../source/common/errors.ts';
import {
	type ArgumentType,
	integer,
	listenAddress,
	nick,
	oneOf,
	parseValue,
	path,
	probability,
	replicaId,
	seconds,
} from './argument-types.ts';

/** A flag with a value; a `repeated` one may be given several times. */
type ValueFlag<Value, Type extends 'value' | 'repeated' = 'value'> = {
	readonly type: Type;
	readonly valueName: string;
	readonly valueType: ArgumentType<Value>;
	readonly description: string;
};
type BooleanFlag = {readonly type: 'switch'; readonly description: string};

const valueFlag = <Value>(
	valueName: string,
	valueType: ArgumentType<Value>,
	description: string,
): ValueFlag<Value> => ({type: 'value', valueName, valueType, description});
const repeatedFlag = <Value>(
	valueName: string,
	valueType: ArgumentType<Value>,
	description: string,
): ValueFlag<Value, 'repeated'> => ({type: 'repeated', valueName, valueType, description});
const booleanFlag = (description: string): BooleanFlag => ({type: 'switch', description});

/** Every flag. Parsing, checks, help and types are made from this table. */
export const flagTable = {
	config: valueFlag(
		'FILE',
		path,
		'the cluster (cluster.json, or the one that you have joined, or three replicas on this machine)',
	),
	data: valueFlag('DATA', path, 'directory of the secret, journals and logs (data)'),
	nick: valueFlag('NAME', nick, 'your nick in the chat ($USER)'),
	via: valueFlag('ID', replicaId(100), 'the replica to connect to first'),
	timeout: valueFlag(
		'SECONDS',
		seconds,
		'exit if nothing was acknowledged for this time (30; batch 120; json: never)',
	),
	readOnly: booleanFlag('send no messages and no fault commands'),
	plain: booleanFlag('lines instead of a screen, even on a terminal'),
	ascii: booleanFlag('draw with ASCII characters only'),
	color: valueFlag('WHEN', oneOf('auto', 'always', 'never'), 'auto, always or never (auto)'),
	noColor: booleanFlag('the same as --color=never'),

	batch: valueFlag(
		'N',
		integer(1, 1_000_000_000),
		'send N messages and report throughput and latency; a terminal shows progress',
	),
	clients: valueFlag(
		'C',
		integer(1, 100_000),
		'sessions that share the batch, each sending one at a time (1)',
	),
	size: valueFlag('BYTES', integer(16, 4096), 'bytes in each message of the batch (100)'),
	history: valueFlag('FILE', path, 'write the outcome of every request to FILE, one JSON object per line'),
	json: booleanFlag('print JSON'),
	replicas: valueFlag(
		'N',
		oneOf('1', '3', '5', '7', '9'),
		'how many replicas a new cluster on this machine has (3)',
	),
	leaveRunning: booleanFlag('leave the replicas running that this command starts; `stop` ends them'),

	last: valueFlag(
		'N',
		integer(0, 1_000_000_000),
		'restore only the last N messages, with all members, names, rooms and topics',
	),
	once: booleanFlag('print one report and exit'),
	skip: repeatedFlag(
		'SLOT',
		integer(1, Number.MAX_SAFE_INTEGER - 1),
		'skip this slot if the replica is the leader when it comes up; may be repeated',
	),
	loss: valueFlag('P', probability, 'drop this share of the messages from its peers, from 0 to 1 or with %'),
	faults: booleanFlag('accept fault commands'),
	noFaults: booleanFlag('accept no fault commands'),
	watch: booleanFlag('present the scenarios on the full screen: space holds them, → goes on'),
	record: valueFlag('FILE', path, 'also write what the screen shows to FILE, which the playground plays'),
	trace: valueFlag('PATH', path, 'record every input of the core in this file, for `replay`'),

	listen: valueFlag('ADDRESS', listenAddress, 'where this program listens (127.0.0.1; irc 6667, web 8080)'),
	gateway: booleanFlag('the invitation is for a gateway that many people use'),
	expires: valueFlag('DAYS', integer(1, 3650), 'how long the invitation can be used (7)'),
	metrics: booleanFlag('print the token with which Prometheus reads the metrics, and do nothing else'),

	help: booleanFlag('show help'),
	version: booleanFlag('show the version'),
} as const;

export type FlagName = keyof typeof flagTable;
type FlagValue<Flag> =
	Flag extends ValueFlag<infer Value>
		? Value | undefined
		: Flag extends ValueFlag<infer Value, 'repeated'>
			? readonly Value[]
			: boolean;
/** The parsed flags. One that was not given is undefined, empty or false, or has its default. */
export type Flags = {readonly [Name in FlagName]: FlagValue<(typeof flagTable)[Name]>} & {
	readonly config: string;
	/** True if `config` is the file that comes with the program: there is no other. */
	readonly isBuiltIn: boolean;
	readonly data: string;
};

export const commonFlags: readonly FlagName[] = [
	'config',
	'data',
	'nick',
	'via',
	'timeout',
	'plain',
	'ascii',
	'color',
	'noColor',
	'help',
	'version',
];

/** `readOnly` -> `--read-only` */
export const spellingOf = (name: FlagName): string =>
	`--${name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`;

export const flagNames = Object.keys(flagTable) as readonly FlagName[];
export const flagsBySpelling = new Map(flagNames.map(name => [spellingOf(name), name] as const)).set(
	'-h',
	'help',
);

/** The texts given behind each flag, '' where the value is missing. A flag that was not given has no entry. */
export type FlagTexts = Readonly<Partial<Record<FlagName, readonly string[]>>>;

/** Parses the values of all flags. Throws a UserError that names the flag with the wrong value. */
export function parseFlags(given: FlagTexts): Flags {
	const entries = flagNames.map(name => {
		const flag = flagTable[name];
		const texts = given[name] ?? [];
		if (flag.type === 'switch') return [name, texts.length > 0] as const;
		const spelling = spellingOf(name);
		const {valueName, valueType} = flag as ValueFlag<unknown>;
		if (texts.includes(''))
			throw new UserError(`${spelling}: ${valueName} is missing: must be ${valueType.expected}`, 2);
		if (flag.type === 'value' && texts.length > 1) throw new UserError(`${spelling}: is given twice`, 2);
		const values = texts.map(text => parseValue(spelling, valueType, text));
		return [name, flag.type === 'repeated' ? values : values[0]] as const;
	});
	const flags = Object.fromEntries(entries) as Flags;
	const config = flags.config ?? usualConfig();
	const isBuiltIn = flags.config === undefined && config === builtInConfig;
	return {...flags, config, isBuiltIn, data: flags.data ?? 'data'};
}
