import {createPrivateKey, type KeyObject, sign, verify, X509Certificate} from 'node:crypto';
import {UsageError, type UserError} from '../../../common/errors.ts';
import {withValues} from '../../../common/files/jsonc.ts';
import {deriveKey, pemOf} from '../../../common/sockets/self-signed.ts';
import {attempt} from '../../../common/system-errors.ts';
import {programName} from '../../../program/program-name.ts';
import type {ClusterConfig, ReplicaAddress} from './cluster.ts';
import {
	enrollAdvice,
	readSecretFile,
	type SecretFile,
	type SecretLocation,
	secretPath,
} from './cluster-secret.ts';
import {MissingCertificate, readConfig, readConfigText} from './config.ts';
import {certify, refuseUnusableKey} from './tls-key.ts';
import {writeConfig} from './write-config.ts';

/** A TLS server's private key and certificate, in PEM format. */
export type ServerCertificate = {readonly key: string; readonly cert: string};

const parseKey = ({secret, privateKey: pem}: SecretFile): KeyObject | undefined =>
	attempt(() => (pem === undefined ? deriveKey(secret) : createPrivateKey(pem)));

/**
 * Returns the TLS key shared by a cluster's replicas: the one in the secret file, or one derived from the
 * secret. Returns undefined if it is damaged.
 */
export function intactKey(file: SecretFile): KeyObject | undefined {
	const key = parseKey(file);
	if (!key || file.privateKey === undefined) return key;
	// A wrong letter can leave a key that parses, but signs wrongly. Some kinds of key cannot sign at all.
	const signs = attempt(() => verify(null, file.secret, key, sign(null, file.secret, key)));
	return signs === false ? undefined : key;
}

/** Like `intactKey`, but throws a UserError if the key is damaged. */
function serverKey(file: SecretFile, location: SecretLocation): KeyObject {
	const key = intactKey(file);
	if (!key) throw new UsageError(describeDamagedKey(location));
	return key;
}

/** Says that the TLS key of a cluster that has run is damaged, and how to repair that. */
export const describeDamagedKey = (location: SecretLocation, advice = keyRepairAdvice): string =>
	`the private key in ${secretPath(location)} is damaged: ${advice}`;

const keyRepairAdvice = `${enrollAdvice}, or replace all lines after the first with those of the file "secret" in an earlier backup; if none is intact, delete those lines, and "certificate" from cluster.json, run \`${programName} secret\` with your usual flags, and have members put the new "certificate" into their cluster.json`;

/** Whether a key belongs to a certificate in PEM format. */
export const isKeyOf = (certificate: string, key: KeyObject | undefined): key is KeyObject =>
	key !== undefined && new X509Certificate(certificate).checkPrivateKey(key);

/**
 * Resolves with a replica's TLS key and certificate, or undefined if the cluster does not use TLS. Rejects
 * with a UserError if the certificate belongs to a different secret, or if TLS cannot use it.
 */
export async function serverCertificate(
	{certificate}: Pick<ReplicaAddress, 'certificate'>,
	location: SecretLocation,
): Promise<ServerCertificate | undefined> {
	if (certificate === undefined) return undefined;
	const key = await findServerKey(certificate, location);
	if (key === undefined) throw foreignCertificate(location);
	refuseUnusableKey(createPrivateKey(key), certificate, secretPath(location));
	return {key, cert: certificate};
}

/**
 * Resolves with the certificate's private key in PEM format, or undefined if the secret file does not provide
 * it. Rejects with a UserError if the key is damaged.
 */
export async function findServerKey(
	certificate: string,
	location: SecretLocation,
): Promise<string | undefined> {
	const file = await readSecretFile(location);
	const key = file && serverKey(file, location);
	return isKeyOf(certificate, key) ? pemOf(key) : undefined;
}

/**
 * Resolves with whether the secret at `location` is another chat's. That is known only if the configuration
 * has a certificate, and a readable secret fails to match it.
 */
export async function isForeignSecret({replicas}: ClusterConfig, location: SecretLocation): Promise<boolean> {
	const {certificate} = replicas[0]!;
	if (certificate === undefined) return false;
	const file = await readSecretFile(location).catch(() => undefined);
	// A key that signs wrongly still identifies its chat.
	return file !== undefined && !isKeyOf(certificate, parseKey(file));
}

/**
 * The error for a certificate that does not match the secret. It advises a ticket, since a new
 * certificate would lock out all other replicas and members.
 */
const foreignCertificate = (location: SecretLocation): UserError =>
	new UsageError(
		`the certificate in cluster.json does not belong to the secret in ${secretPath(location)}: ${enrollAdvice}`,
	);

/**
 * Adds a certificate for the secret to cluster.json if the cluster needs one, and resolves with whether the
 * file changed. A certificate for a different secret is replaced only if `isNewCluster` is set; otherwise the
 * call rejects with a UserError.
 */
export async function ensureCertificate(
	configPath: string,
	location: SecretLocation,
	isNewCluster = false,
): Promise<boolean> {
	const key = serverKey((await readSecretFile(location))!, location);
	try {
		const {replicas, invitation} = readConfig(configPath);
		const {certificate} = replicas[0]!;
		if (invitation !== undefined || certificate === undefined) return false;
		if (new X509Certificate(certificate).checkPrivateKey(key)) return false;
		if (!isNewCluster) throw foreignCertificate(location);
	} catch (error) {
		if (!(error instanceof MissingCertificate)) throw error;
	}

	const certificate = await certify(key, secretPath(location));
	await writeConfig(configPath, withCertificate(readConfigText(configPath), certificate));
	return true;
}

/** Sets the certificate, given in base64, in the text of a cluster.json, and keeps the layout of the rest. */
export const withCertificate = (text: string, certificate: string): string => withValues(text, {certificate});
