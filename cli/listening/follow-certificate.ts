import {X509Certificate} from 'node:crypto';
import {watchOwnCertificate} from '../../source/chat/device/own-certificate.ts';
import type {ServerCertificate} from '../../source/chat/model/configuration/certificate.ts';
import {messageOf} from '../../source/common/errors.ts';
import type {Logger} from '../../source/common/logger.ts';

/** Logs the fingerprint of the certificate that a server has started with, and gives it each renewed one. */
export function followCertificate(
	server: {setCertificate(certificate: ServerCertificate): void},
	initial: ServerCertificate,
	log: Logger,
): void {
	log(describeCertificate(initial));
	void watchOwnCertificate(
		initial,
		renewed => {
			server.setCertificate(renewed);
			log(`reloaded; ${describeCertificate(renewed)}`);
		},
		error => log(`keeping the previous certificate: ${messageOf(error)}`, 'warn'),
	);
}

const describeCertificate = ({cert}: ServerCertificate): string =>
	`certificate fingerprint: ${new X509Certificate(cert).fingerprint256}`;
