import {generateKeyPairSync, type KeyObject, X509Certificate} from 'node:crypto';
import {join} from 'node:path';
import {UsageError} from '../../../common/errors.ts';
import {isPresent, refuseSpecialFile} from '../../../common/files/regular-file.ts';
import {pemOf} from '../../../common/sockets/self-signed.ts';
import {attempt} from '../../../common/system-errors.ts';
import {builtInConfigPath} from '../../../program/installation.ts';
import type {ConfigChoice} from '../../device/config-path.ts';
import {intactKey, isKeyOf, withCertificate} from '../../model/configuration/certificate.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {readSecretFile, type SecretLocation, secretPath} from '../../model/configuration/cluster-secret.ts';
import {
	MissingCertificate,
	parseConfig,
	readConfig,
	readConfigText,
} from '../../model/configuration/config.ts';
import {certify} from '../../model/configuration/tls-key.ts';

export const savedConfigPath = (backup: string): string => join(backup, 'cluster.json');

/** The configuration and the TLS key of a restored cluster. */
export type RestoreConfig = {
	readonly cluster: ClusterConfig;
	/** The text to write to the configuration file, unless that stays as it is. */
	readonly newText?: string | undefined;
	/** The TLS key in PEM format, if there is one. */
	readonly privateKey: string | undefined;
	/** Whether the chat's TLS key was found, without which its members cannot recognize an encrypted chat. */
	readonly hasKey: boolean;
	/** The secret file of the source, if its TLS key is damaged. */
	readonly damagedSecret: string | undefined;
};

/**
 * Combines the configuration at `path` with that of a backup, without writing anything. An existing file only
 * gains a missing certificate. `secretFile` serves a source without a secret, and the target's key replaces a
 * damaged one if it fits the certificate. Rejects with a UserError if the two have different keys, since only
 * the operator knows which of them is the good one.
 */
export async function planConfig(
	source: string,
	path: string,
	target: Pick<ConfigChoice, 'chosenBy'> & SecretLocation,
): Promise<RestoreConfig> {
	const {chosenBy, secretFile} = target;
	const own = secretPath({data: source});
	const saved = savedConfigPath(source);
	// A link would give the restored chat the TLS key or the configuration of another one.
	for (const file of [own, saved].filter(isPresent)) refuseSpecialFile(file);
	const location = {data: source, secretFile: [own, secretFile ?? own].find(isPresent)};
	const secret = location.secretFile === undefined ? undefined : await readSecretFile(location);
	const origin = [path, saved].find(isPresent);
	if (origin === undefined && (chosenBy !== 'builtIn' || secret?.privateKey))
		throw new UsageError(
			`${source} has no cluster.json: list the replicas in ${path}, without "certificate", and restore again`,
		);
	const text = readConfigText(origin ?? builtInConfigPath());
	let key = secret && intactKey(secret);
	const damagedSecret = secret && !key ? location.secretFile : undefined;
	if (damagedSecret !== undefined)
		key = await findSpareKey(target, certificateOf(path) ?? certificateOf(saved));
	const hasKey = key !== undefined;
	let newText = origin === saved && origin !== path ? text : undefined;
	if (lacksCertificate(text)) {
		key ??= generateKeyPairSync('ec', {namedCurve: 'P-256'}).privateKey;
		newText = withCertificate(text, await certificateFor(key, secretPath(location), saved));
	}

	const cluster = parseConfig(newText ?? text, origin ?? path);
	const {certificate} = cluster.replicas[0]!;
	if (certificate && key && !isKeyOf(certificate, key))
		throw new UsageError(
			`the certificate in ${origin} is for another TLS key than ${location.secretFile}, and members accept only one of them: to return to the key of ${source}, delete "certificate" from ${origin}; if that key has leaked or was replaced, move ${location.secretFile} aside, and copy the newer secret to ${location.secretFile}; then restore again`,
		);
	const privateKey = key && (certificate || secret?.privateKey) ? pemOf(key) : undefined;
	return {cluster, newText, privateKey, hasKey, damagedSecret};
}

/** Resolves with the key of the cluster at `location`, if it is intact and belongs to the certificate. */
async function findSpareKey(location: SecretLocation, certificate?: string): Promise<KeyObject | undefined> {
	const file = await readSecretFile(location).catch(() => undefined);
	const key = file && intactKey(file);
	return certificate !== undefined && isKeyOf(certificate, key) ? key : undefined;
}

const certificateOf = (path: string): string | undefined =>
	attempt(() => readConfig(path).replicas[0]!.certificate);

function lacksCertificate(text: string): boolean {
	try {
		parseConfig(text, '');
		return false;
	} catch (error) {
		return error instanceof MissingCertificate;
	}
}

/**
 * Resolves with the saved certificate in base64, or with a new one, which serves as well: only the key is
 * pinned.
 */
async function certificateFor(key: KeyObject, keyPath: string, saved: string): Promise<string> {
	const certificate = attempt(() => new X509Certificate(certificateOf(saved)!));
	return certificate?.checkPrivateKey(key) ? certificate.raw.toString('base64') : certify(key, keyPath);
}
