import {X509Certificate} from 'node:crypto';
import {isIP} from 'node:net';
import * as v from 'valibot';
import {UsageError} from '../../../common/errors.ts';
import {decodeText} from '../../../common/files/decode-text.ts';
import {parseJsonc} from '../../../common/files/jsonc.ts';
import {FileTooLongError, maxSettingsBytes, readSmallFile} from '../../../common/files/small-file.ts';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import {attempt} from '../../../common/system-errors.ts';
import {suggestion} from '../../../common/text/suggestion.ts';
import {builtInConfigPath, readBundledFile} from '../../../program/installation.ts';
import {programName} from '../../../program/program-name.ts';
import {maxReplicaId, nickPattern, nickRule} from '../protocol/limits.ts';
import {isWord} from '../protocol/nonce.ts';
import type {Pattern} from '../text/name-characters.ts';
import {
	type ClusterConfig,
	type Constants,
	constants,
	defaultBind,
	mapKeys,
	type ReplicaAddress,
	type Tunable,
	tunables,
	wildcardAddresses,
} from './cluster.ts';

/** The environment variable that allows cluster.json to override the constants, for tests. */
export const testSettings = 'PAXOS_CHAT_TEST_SETTINGS';

const maxFailures = 50;

/** Returns the certificate, in base64, in the text of a cluster.json, even if that is damaged. */
export function certificateIn(text: string): string | undefined {
	const file = attempt(() => Object(parseJsonc(text, '')));
	return file ? file.certificate : /"certificate"\s*:\s*"([^"]*)"/.exec(text)?.[1];
}

/** Thrown if cluster.json requires TLS but has no certificate. */
export class MissingCertificate extends UsageError {
	readonly replicas: ClusterConfig['replicas'];

	constructor(name: string, replicas: ClusterConfig['replicas']) {
		super(
			`${name}: certificate: is missing, but connections between machines must be encrypted; run \`${programName} secret\` on one machine of the cluster, and \`${programName} enroll\` on the others`,
		);
		this.replicas = replicas;
	}
}

/** Reads and validates cluster.json. Throws a UserError with exit code 2 that names the invalid value. */
export function readConfig(path: string): ClusterConfig {
	return parseConfig(readConfigText(path), path);
}

/** Reads cluster.json without parsing it. Throws a UserError with exit code 2. */
export function readConfigText(path: string): string {
	try {
		return readConfigFile(path);
	} catch (error) {
		throw new UsageError(`${path}: ${readErrorReason(error)}; specify the file with --config FILE`);
	}
}

/**
 * Throws a UserError unless `replicas`, which were read from `path`, have the ids of a new cluster: 0 to 2f.
 */
export function checkFoundingIds({replicas}: Pick<ClusterConfig, 'replicas'>, path: string): void {
	if (replicas.every(({id}) => id < replicas.length)) return;
	// The error names an index in the file, whereas `replicas` is sorted.
	const ids = (parseJsonc(readConfigText(path), path) as ClusterConfig).replicas.map(({id}) => id);
	const index = ids.findIndex(id => id >= ids.length);
	if (index !== -1)
		throw new UsageError(
			`${path}: replicas[${index}].id: must be from 0 to ${ids.length - 1}, got ${ids[index]}`,
		);
}

/** Parses and validates the text of a cluster.json. Throws a UserError prefixed with `name`. */
export function parseConfig(
	text: string,
	name: string,
	allowsConstants = process.env[testSettings] !== undefined,
): ClusterConfig {
	const refuse = (key: string, reason: string): never => {
		throw new UsageError(`${name}: ${key === '' ? '' : `${key}: `}${reason}`);
	};

	const schema = configSchema(allowsConstants);
	const result = v.safeParse(schema, parseJsonc(text, name), {abortEarly: true});
	if (!result.success) {
		const [issue] = result.issues;
		return refuse(issuePath(issue), issue.message);
	}

	const {replicas, tls, open, certificate, ...given} = result.output;
	const rest = {...constants, ...given} as typeof given & Constants;
	const problem = findContradiction(rest, replicas);
	if (problem !== undefined) return refuse(...problem);
	const isLocal = replicas.every(({host, bind}) => isLoopback(host) && isLoopback(bind ?? host));
	const isEncrypted = tls === true || !replicas.every(({host}) => isLoopback(host));
	const addresses = replicas
		.map(({id, host, port, bind}) => ({
			id,
			host,
			port,
			bind: bind ?? defaultBind(host),
			...(isEncrypted && certificate !== undefined && {certificate}),
		}))
		.sort((one, other) => one.id - other.id);
	if (isEncrypted && certificate === undefined) throw new MissingCertificate(name, addresses);
	const isPersonal = open === undefined && isLocal;
	return {...rest, open: open ?? false, ...(isPersonal && {isPersonal}), replicas: addresses};
}

const maxQuotedLength = 60;
const shorten = (text: string): string =>
	text.length > maxQuotedLength ? `${text.slice(0, maxQuotedLength)}…` : text;

function describeInput(value: unknown): string {
	if (value === undefined) return 'but is missing';
	// Each value takes a character, so later ones cannot show. Deep nesting would overflow the stack.
	let count = 0;
	return `got ${shorten(JSON.stringify(value, (_, each) => (count++ > maxQuotedLength ? null : each)))}`;
}

const integerSchema = (min: number, max: number) =>
	v.custom<number>(
		value => Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max,
		({input}) => `must be a whole number from ${min} to ${max}, ${describeInput(input)}`,
	);

export const isHost = (value: unknown): value is string =>
	typeof value === 'string' && (isIP(value) !== 0 || hostPattern.test(value));

/**
 * A host name or IP address, in lower case. Only `bind` may be a wildcard address, because peers cannot
 * connect to one.
 */
const hostSchema = (allowsWildcard: boolean) =>
	v.pipe(
		v.custom<string>(isHost, ({input}) => `must be a host name or an IP address, ${describeInput(input)}`),
		v.toLowerCase(),
		v.check(
			value => allowsWildcard || !wildcardAddresses.has(value),
			({input}) =>
				`must be an address that the other replicas can connect to, ${describeInput(input)}; use "bind" for the listen address`,
		),
	);
const hostPattern =
	/^(?=.{1,253}$)(?!\d+(?:\.\d+)*$)[A-Za-z0-9_](?:[A-Za-z0-9_-]*[A-Za-z0-9_])?(?:\.[A-Za-z0-9_](?:[A-Za-z0-9_-]*[A-Za-z0-9_])?)*$/;

const strictObjectSchema = <Entries extends v.ObjectEntries>(entries: Entries) =>
	v.pipe(
		v.custom<Record<string, unknown>>(
			value => typeof value === 'object' && value !== null && !Array.isArray(value),
			({input}) => `must be an object, ${describeInput(input)}`,
		),
		v.strictObject(entries, issue => {
			if (issue.expected !== 'never') return 'is missing';
			const key = shorten(String(issue.path?.at(-1)?.key));
			return `unknown key${suggestion(key, Object.keys(entries))}`;
		}),
	);

const addressSchema = strictObjectSchema({
	id: integerSchema(0, maxReplicaId),
	host: hostSchema(false),
	port: integerSchema(1, 65_535),
	bind: v.optional(hostSchema(true)),
});

/** The certificate is stored as base64, because JSON strings cannot span lines, and is parsed into PEM. */
const certificateSchema = v.pipe(
	v.string(({input}) => `must be a certificate in base64, ${describeInput(input)}`),
	v.rawTransform(({dataset, addIssue, NEVER}) => {
		try {
			return new X509Certificate(Buffer.from(dataset.value, 'base64')).toString();
		} catch {
			addIssue({message: `must be a certificate in base64, ${describeInput(dataset.value)}`});
			return NEVER;
		}
	}),
);

const textSchema = (pattern: Pattern, expected: string) =>
	v.custom<string>(
		value => typeof value === 'string' && pattern.test(value),
		({input}) => `must be ${expected}, ${describeInput(input)}`,
	);

const markSchema = v.exactOptional(v.literal(true, ({input}) => `must be true, ${describeInput(input)}`));
const invitationSchema = strictObjectSchema({
	cluster: textSchema(/^[0-9a-f]{32}$/, 'the id of a cluster'),
	// The error does not quote the word, because it is secret.
	word: v.custom<string>(
		value => typeof value === 'string' && isWord(value),
		`is damaged: run \`${programName} join --chat NAME\` with the name of this file's folder, and paste your invitation again`,
	),
	nick: v.exactOptional(textSchema(nickPattern, nickRule())),
	isLink: markSchema,
});

const configSchema = (allowsConstants: boolean) =>
	strictObjectSchema({
		f: integerSchema(0, maxFailures),
		replicas: v.array(addressSchema, ({input}) => `must be a list of replicas, ${describeInput(input)}`),
		tls: v.optional(v.literal(true, ({input}) => `must be true or omitted, ${describeInput(input)}`)),
		open: v.optional(v.boolean(({input}) => `must be true or false, ${describeInput(input)}`)),
		certificate: v.optional(certificateSchema),
		invitation: v.exactOptional(invitationSchema),
		...mapKeys<Tunable, v.OptionalSchema<ReturnType<typeof integerSchema>, number>>(tunables, name => {
			const [value, min, max] = tunables[name];
			return v.optional(integerSchema(min, max), value);
		}),
		...(allowsConstants ? mapKeys(constants, () => v.exactOptional(v.unknown())) : {}),
	});

/** Checks the constraints that involve several values, and returns the first violation. */
function findContradiction(
	{f}: Pick<ClusterConfig, 'f'>,
	replicas: ReadonlyArray<Pick<ReplicaAddress, 'id' | 'host' | 'port'>>,
): readonly [key: string, reason: string] | undefined {
	const count = 2 * f + 1;
	if (replicas.length !== count)
		return ['replicas', `must be ${count} (2f + 1) with "f": ${f}, got ${replicas.length}`];
	const ids = replicas.map(({id}) => id);
	const addresses = replicas.map(({host, port}) => `${host}:${port}`);
	for (const [index, address] of addresses.entries()) {
		const [sameId, sameAddress] = [ids.indexOf(ids[index]!), addresses.indexOf(address)];
		if (sameId < index)
			return [`replicas[${index}].id`, `${ids[index]} is also the id of replicas[${sameId}]`];
		if (sameAddress < index)
			return [`replicas[${index}]`, `${address} is also the address of replicas[${sameAddress}]`];
	}

	return undefined;
}

/** Formats the path of a value like `replicas[1].port`. */
function issuePath(issue: v.BaseIssue<unknown>): string {
	const keys = (issue.path ?? []).map(({key}) => key);
	return keys
		.map((key, index) => {
			if (typeof key === 'number') return `[${key}]`;
			const name = shorten(/^\w+$/.test(String(key)) ? String(key) : JSON.stringify(key));
			return index === 0 ? name : `.${name}`;
		})
		.join('');
}

/** Reads cluster.json without parsing it. Throws the system's error, or a FileTooLongError. */
export function readConfigFile(path: string): string {
	if (path === builtInConfigPath()) return readBundledFile('cluster.json');
	return decodeText(readSmallFile(path, maxSettingsBytes));
}

function readErrorReason(error: unknown): string {
	if (error instanceof FileTooLongError) return error.reason;
	const {code, message} = error as NodeJS.ErrnoException;
	if (code === 'ENOENT') return 'no such file';
	if (code === 'EISDIR') return 'is a directory';
	if (code === 'EACCES') return 'is not readable by this user';
	return message;
}
