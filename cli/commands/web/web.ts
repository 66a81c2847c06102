import {X509Certificate} from 'node:crypto';
import {networkInterfaces} from 'node:os';
import {renderUnicodeCompact} from 'uqr';
import {ownCertificate} from '../../../source/chat/device/own-certificate.ts';
import type {ServerCertificate} from '../../../source/chat/model/configuration/certificate.ts';
import {admitsGuests, wildcardAddresses} from '../../../source/chat/model/configuration/cluster.ts';
import {messageOf, UserError} from '../../../source/common/errors.ts';
import {type Address, formatAddress} from '../../../source/common/sockets/address.ts';
import {isLoopback} from '../../../source/common/sockets/local-address.ts';
import {readBundledFile} from '../../../source/program/installation.ts';
import {programName} from '../../../source/program/program-name.ts';
import type {Flags} from '../../arguments/flags.ts';
import {clusterFlags} from '../../cluster/cluster-flags.ts';
import {type Context, loadContext} from '../../cluster/context.ts';
import {followCluster} from '../../cluster/follow-cluster.ts';
import {readPort, savePort} from '../../cluster/web-link.ts';
import {followCertificate} from '../../listening/follow-certificate.ts';
import {toListenError} from '../../listening/listen-error.ts';
import {isTerminal, log, printLines} from '../../output.ts';
import {accessTo} from './access.ts';
import {amendmentsEvent, answerHistory} from './history.ts';
import {WebServer} from './server.ts';

const linkCheckMs = 1000;

/** `paxos-chat web`: serves a read-only view of the running cluster to browsers, until Ctrl+C. */
export async function web(flags: Flags): Promise<number> {
	const {host, port} = flags.listen ?? {host: '127.0.0.1', port: 8080};
	const context = await loadContext(flags);
	// Traffic that the replicas encrypt must not cross the network in the clear on its way to a browser.
	const isEncrypted = context.cluster.replicas[0]!.certificate !== undefined;
	const certificate = isEncrypted && !isLoopback(host) ? await ownCertificate() : undefined;
	const servedKey = Promise.withResolvers<string | null>();
	let following: ReturnType<typeof followCluster> | undefined;
	let linkCheck: NodeJS.Timeout | undefined;
	const server = new WebServer({
		page: readBundledFile('dist/playground.html'),
		key: servedKey.promise,
		begin: () => following!.recorder.begin(),
		clusterId: () => following!.recorder.client.clusterId,
		history: query => answerHistory(following!.recorder.client, query),
		certificate,
	});
	let hasLinkEnded = false;
	try {
		// The port comes first, because a new link ends the one that another server may be serving there.
		const chosenPort = await listen(server, {host, port}, context).catch((error: unknown) => {
			throw toListenError(error, {host, port});
		});
		const {credentials, key, findEnd} = await accessTo(context);
		if (port === 0) savePort(context, chosenPort);
		following = followCluster(context, credentials, line => server.send(line), {
			withAmendments: true,
			onMessages(messages) {
				const event = amendmentsEvent(messages);
				if (event !== undefined) server.send(event);
			},
		});
		servedKey.resolve(key);
		const linkEnd = Promise.withResolvers<string>();
		linkCheck = setInterval(() => {
			const reason = findEnd?.();
			if (reason !== undefined) linkEnd.resolve(reason);
		}, linkCheckMs);
		const links = addressesOf(host).map(
			address =>
				`${certificate ? 'https' : 'http'}://${formatAddress({host: address, port: chosenPort})}/${key === null ? '' : `?${key}`}`,
		);
		printLines(links);
		if (certificate) {
			if (isSelfSigned(certificate))
				log(
					'a browser will warn that the certificate is self-signed: continue if it shows this SHA-256 fingerprint',
				);
			followCertificate(server, certificate, line => log(line));
		}

		if (isLoopback(host))
			log(
				`only this machine can open it; for others: ${programName} web${clusterFlags(flags)} --listen 0.0.0.0:${chosenPort}`,
			);
		else printCode(links[0]!);
		const outcome = await Promise.race([following.ended, linkEnd.promise]).catch(error => {
			hasLinkEnded = true;
			if (following!.recorder.client.wasReached) return `the link has ended, because ${messageOf(error)}`;
			throw new UserError(
				admitsGuests(context.cluster)
					? messageOf(error)
					: `the link to a closed chat needs a read-only invitation: ${messageOf(error)}`,
			);
		});
		hasLinkEnded = typeof outcome !== 'number' || (key !== null && !flags.keepLink);
		if (typeof outcome === 'number') return outcome;
		throw new UserError(`${outcome}; run this command again for a valid one`);
	} finally {
		clearInterval(linkCheck);
		following?.recorder.close();
		if (hasLinkEnded) await server.endLink();
		server.close();
	}
}

/**
 * Listens on `port`. For port 0, it prefers the one that the system chose last time, so that a kept link
 * stays the same.
 */
async function listen(server: WebServer, {host, port}: Address, context: Context): Promise<number> {
	if (port !== 0) return server.listen(host, port);
	return server.listen(host, readPort(context)).catch(() => server.listen(host, 0));
}

function isSelfSigned({cert}: ServerCertificate): boolean {
	const parsed = new X509Certificate(cert);
	return parsed.verify(parsed.publicKey);
}

/** Returns the addresses at which a server bound to `host` can be reached. */
function addressesOf(host: string): readonly string[] {
	if (!wildcardAddresses.has(host)) return [host];
	const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
	const isReachable = ({family, internal}: (typeof own)[0]) => family === 'IPv4' && !internal;
	const reachable = own.filter(isReachable).map(({address}) => address);
	return reachable.length > 0 ? reachable : ['127.0.0.1'];
}

/** Prints a link as a QR code if it fits in the terminal, in white on black regardless of the theme. */
function printCode(link: string): void {
	const rows = renderUnicodeCompact(link, {border: 2}).split('\n');
	const {columns = 0, rows: height = 0} = process.stdout;
	if (!isTerminal() || rows.length + 4 > height || rows[0]!.length > columns) return;
	// Write directly, because `printLines` would escape the color codes.
	process.stdout.write(rows.map(row => `\u001b[97;40m${row}\u001b[0m\n`).join(''));
}
