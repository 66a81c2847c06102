import {X509Certificate} from 'node:crypto';

/** A one-entry cache, because a process nearly always uses the same certificate for all its connections. */
let last: {readonly certificate: string; readonly pin: string} | undefined;

/** Returns the public key of a certificate, in base64. It stays the same when the certificate is renewed. */
export function pinOf(certificate: string): string {
	if (last?.certificate !== certificate) {
		const key = new X509Certificate(certificate).publicKey.export({type: 'spki', format: 'der'});
		last = {certificate, pin: key.toString('base64')};
	}

	return last.pin;
}
