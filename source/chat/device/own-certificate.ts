import {createPrivateKey, generateKeyPairSync, X509Certificate} from 'node:crypto';
import {realpath} from 'node:fs/promises';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {messageOf, UsageError} from '../../common/errors.ts';
import {isPresent} from '../../common/files/regular-file.ts';
import {userDirectory} from '../../common/files/user-directory.ts';
import {writeUserFile} from '../../common/files/user-file.ts';
import {createCertificate, pemOf} from '../../common/sockets/self-signed.ts';
import {attempt, unlessMissing} from '../../common/system-errors.ts';
import {readKey, systemDisk} from '../../replication/index.ts';
import type {ServerCertificate} from '../model/configuration/certificate.ts';
import {refuseUnusableKey} from '../model/configuration/tls-key.ts';

const ownCertificateName = 'irc.pem';
const watchIntervalMs = 1000;

/**
 * Reads the TLS key and certificate of the IRC gateway and the web server from `irc.pem`, creating a
 * self-signed pair if the file is missing. Users may replace the file with their own, or with a link. Rejects
 * with a UserError if it is invalid.
 */
export async function ownCertificate(directory = userDirectory('DATA')): Promise<ServerCertificate> {
	const path = join(directory, ownCertificateName);
	if (!isPresent(path)) {
		const {privateKey} = generateKeyPairSync('ec', {namedCurve: 'P-256'});
		const certificate = new X509Certificate(Buffer.from(await createCertificate(privateKey), 'base64'));
		writeUserFile(path, pemOf(privateKey) + certificate.toString(), {keepExisting: true});
	}

	return readCertificate(path);
}

/**
 * Calls `onRenewed` whenever `irc.pem`, or the file that it links to, differs from the certificate in use,
 * which at first is `initial`. Calls `onError` instead, once for each new problem, if the file is unusable or
 * `onRenewed` throws. Does not keep the process alive.
 */
export async function watchOwnCertificate(
	initial: ServerCertificate,
	onRenewed: (certificate: ServerCertificate) => void,
	onError: (error: unknown) => void,
): Promise<never> {
	const path = join(userDirectory('DATA'), ownCertificateName);
	let inUse = initial;
	let lastProblem: string | undefined;
	// Comparing the content also reveals a change from before this call, which a file watcher would miss.
	for (;;) {
		await sleep(watchIntervalMs, undefined, {ref: false});
		try {
			const stored = await readCertificate(path);
			if (stored.cert !== inUse.cert) onRenewed(stored);
			inUse = stored;
			lastProblem = undefined;
		} catch (error) {
			if (messageOf(error) !== lastProblem) onError(error);
			lastProblem = messageOf(error);
		}
	}
}

async function readCertificate(path: string): Promise<ServerCertificate> {
	const target = await unlessMissing(realpath(path));
	if (target === undefined)
		throw new UsageError(`${path} is missing, or links to a missing file: restore it`);
	const text = (await readKey(target, systemDisk)) ?? '';
	const key = attempt(() => createPrivateKey(text));
	if (!key || !attempt(() => new X509Certificate(text).checkPrivateKey(key)))
		throw new UsageError(
			`${path} does not contain a private key and its certificate in PEM format; repair it, or remove it to get a self-signed one at the next start`,
		);
	refuseUnusableKey(key, text, path);
	return {key: text, cert: text};
}
