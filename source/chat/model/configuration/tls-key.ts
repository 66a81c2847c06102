import {type KeyObject, X509Certificate} from 'node:crypto';
import {createSecureContext} from 'node:tls';
import {UsageError} from '../../../common/errors.ts';
import {canCertify, createCertificate, pemOf} from '../../../common/sockets/self-signed.ts';

const keyAdvice = 'use an EC key on P-256, P-384 or P-521, or an RSA key of at least 2048 bits';

/** Keys that OpenSSL loads, but with which no handshake of TLS 1.3 can be signed. */
const cannotSign = ({asymmetricKeyType: type, asymmetricKeyDetails: details}: KeyObject): boolean =>
	type === 'dsa' ||
	(type === 'ec' &&
		!/^(?:prime256v1|secp384r1|secp521r1|brainpoolP(?:256|384|512)r1)$/.test(details?.namedCurve ?? ''));

function describeKey({asymmetricKeyType: type, asymmetricKeyDetails: details}: KeyObject): string {
	const size = details?.modulusLength === undefined ? '' : `, ${details.modulusLength} bits`;
	return `${details?.namedCurve ?? type}${size}`;
}

/**
 * Throws a UserError if a TLS server cannot use the key from the file `path` with its certificates, given in
 * PEM.
 */
export function refuseUnusableKey(key: KeyObject, cert: string, path: string): void {
	if (cannotSign(key))
		throw new UsageError(`TLS cannot use the private key in ${path} (${describeKey(key)}): ${keyAdvice}`);
	try {
		createSecureContext({key: pemOf(key), cert});
	} catch (error) {
		const {reason} = error as {readonly reason?: string};
		throw new UsageError(
			`TLS cannot use the private key in ${path} (${describeKey(key)}) or its certificate (${reason}): ${keyAdvice}`,
		);
	}
}

/**
 * Like `createCertificate`, for a key that a user has put into the file `path`. Rejects with a UserError if
 * it is unsuitable.
 */
export async function certify(key: KeyObject, path: string): Promise<string> {
	if (!canCertify(key))
		throw new UsageError(
			`no certificate can be created for the private key in ${path} (${describeKey(key)}): ${keyAdvice}`,
		);
	const certificate = await createCertificate(key);
	refuseUnusableKey(key, new X509Certificate(Buffer.from(certificate, 'base64')).toString(), path);
	return certificate;
}
