import {X509Certificate} from 'node:crypto';
import {rememberLast} from '../remember-last.ts';

/**
 * Returns the public key of a certificate, in base64. It stays the same when the certificate is renewed.
 * The last result is cached, because a process nearly always uses one certificate for all its connections.
 */
export const pinOf = rememberLast((certificate: string): string =>
	new X509Certificate(certificate).publicKey.export({type: 'spki', format: 'der'}).toString('base64'),
);
