import {writeFileSync} from 'node:fs';
import {WebServer} from '../../cli/commands/web/server.ts';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {ensureCertificate} from '../../source/chat/model/configuration/certificate.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {paths, protocolVersion as version} from '../../source/chat/model/protocol/events.ts';
import {createIdentity, newWord} from '../../source/chat/model/protocol/identity.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {IrcGateway} from '../../source/irc/irc-gateway.ts';
import {startNode} from '../../source/node/index.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {frame, httpRequest, type Port, type Step, Stranger} from './stranger.ts';

export type Listener = Port & {
	/** A handshake in which only the credentials are wrong. The last answer is the refusal. */
	readonly steps: readonly Step[];
	/** The same handshake, but its last message exceeds the size limit. */
	readonly oversized: readonly Step[];
};

const word = 'a'.repeat(32);
const proof = 'a'.repeat(64);
const hangUp = /(?!)/;

/** Starts every kind of listener, closed to strangers, and with TLS where it is supported. */
export async function startListeners() {
	const cluster = await InProcessCluster.create(0, {open: false});
	writeFileSync(cluster.configPath, JSON.stringify({...cluster.config, tls: true}));
	await ensureCertificate(cluster.configPath, {data: cluster.dataDirectory(0)});
	const config = readConfig(cluster.configPath);
	const replica = {port: (await cluster.start(0, {cluster: config})).port, isEncrypted: true};

	const certificate = await ownCertificate(temporaryDirectory());
	const credentials = await cluster.operator();
	const gateway = closeAfterTest(new IrcGateway({cluster: config, credentials, certificate, log() {}}));
	const irc = ircListener(await gateway.listen('127.0.0.1', 0));
	// This waits for the gateway's own login, whose signature check must not be counted.
	await new Stranger(irc).follow(irc.steps);

	const node = {port: (await freePorts(1))[0]!, isEncrypted: true};
	const running = await startNode({
		directory: temporaryDirectory(),
		address: `127.0.0.1:${node.port}`,
		found: true,
		secret: crypto.randomUUID(),
		tls: certificate,
		apply: () => null,
		snapshot: () => null,
		restore() {},
		log() {},
	});
	onCleanup(() => running.stop());

	const viewer = closeAfterTest(new WebServer({page: '', key: newWord(), begin: () => ''}));
	const web = {port: await viewer.listen('127.0.0.1', 0), isEncrypted: false};
	return {
		peers: socketListener(replica, paths.peers, await peerHello(replica)),
		clients: socketListener(replica, paths.clients, clientHello),
		join: httpListener(node, 'POST /join', JSON.stringify({nonce: word, proof})),
		irc,
		web: httpListener(web, `GET /events?${word}&${newWord()}`, ''),
	};
}

const clientHello = {
	role: 'client',
	version,
	publicKey: createIdentity(word).publicKey,
	signature: 'A'.repeat(86),
	invitation: null,
	proof: null,
};

async function peerHello(replica: Port): Promise<object> {
	const scout = new Stranger(replica);
	await scout.follow(openingOf(paths.peers));
	await scout.leave();
	const challenge = JSON.parse(/"challenge",(\{.*?\})/.exec(scout.received)![1]!);
	const storage = {storageId: word, durableRecords: 0, run: word};
	return {...challenge, ...storage, role: 'replica', id: 1, host: 'a', port: 1, founding: null, proof};
}

function openingOf(path: string): Step[] {
	const upgrade = httpRequest(
		`GET ${path}?EIO=4&transport=websocket&version=${version} HTTP/1.1`,
		'Connection: Upgrade',
		'Upgrade: websocket',
		'Sec-WebSocket-Version: 13',
		`Sec-WebSocket-Key: ${btoa('0123456789abcdef')}`,
	);
	return [
		{bytes: upgrade, answer: /"sid"/},
		{bytes: frame('40'), answer: /"challenge"/},
	];
}

function socketListener(port: Port, path: string, hello: object): Listener {
	const packet = `42${JSON.stringify(['hello', hello])}`;
	return {
		...port,
		steps: [...openingOf(path), {bytes: frame(packet), answer: /"refused"/}],
		oversized: [...openingOf(path), {bytes: frame(packet.padEnd(20_000)), answer: hangUp}],
	};
}

function httpListener(port: Port, target: string, body: string): Listener {
	// With version 1.0, a client evades Node's own limit on the requests of a connection.
	const request = (text: string, ...headers: string[]) =>
		httpRequest(
			`${target} HTTP/1.0`,
			'Connection: keep-alive',
			`Content-Length: ${text.length}`,
			...headers,
		) + text;
	const oversized = body ? request(body.padEnd(70_000)) : request('', `Cookie: ${'x'.repeat(20_000)}`);
	return {
		...port,
		steps: [{bytes: request(body), answer: / 403 /}],
		oversized: [{bytes: oversized, answer: hangUp}],
	};
}

function ircListener(port: number): Listener {
	const opening = {bytes: 'CAP LS\r\n', answer: / LS /};
	const login = (name: string) => `PASS ${word}\r\nCAP END\r\nNICK eve\r\nUSER eve 0 * :${name}\r\n`;
	return {
		port,
		isEncrypted: true,
		steps: [opening, {bytes: login('e'.repeat(300)), answer: /ERROR/}],
		oversized: [opening, {bytes: login('e'.repeat(20_000)), answer: / 417 /}],
	};
}
