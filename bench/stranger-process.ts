import {setTimeout as pause} from 'node:timers/promises';
import type {WebSocket} from 'ws';
import {readConfig} from '../source/chat/model/configuration/config.ts';
import {newNonce} from '../source/chat/model/protocol/nonce.ts';
import {encodeRequest} from '../source/chat/model/state/request-codec.ts';
import {connect, type Endpoints, emit, isOpen, join, next} from './raw-client.ts';

/**
 * Child process of the `strangers` benchmark. It attacks the local replicas from these 16 source addresses
 * until SIGTERM, using the attack named by the second argument. Legitimate clients share the first address.
 */
const networks = Array.from({length: 16}, (_, index) => `127.0.${index}.1`);

type Attack = {
	/** The number of connections from each source address to each replica. */
	readonly connections: number;
	/** Drives one connection until it is closed. */
	readonly run: (endpoints: Endpoints) => Promise<void>;
};

const pauseReading = (socket: WebSocket) =>
	(socket as unknown as {readonly _socket: {pause(): void}})._socket.pause();
const random = () => Math.random().toString(36).slice(2, 10);

/** Opens a session for the client with this index, and returns a function that sends messages in it. */
async function openSession(socket: WebSocket, index: number, nick: string) {
	emit(socket, 'attachSessions', {secrets: [newNonce()]});
	const request = {client: '', nick};
	emit(socket, 'submit', [
		encodeRequest(index, {...request, type: 'openSession', nonce: newNonce(), claimsName: true}),
	]);
	const [[, session, , status] = []] = await next<ReadonlyArray<readonly [0, number, 0, string]>>(
		socket,
		'results',
	);
	let sequence = 0;
	return (text: string, count: number) => {
		if (status !== 'opened') return;
		const requests = Array.from({length: count}, () =>
			encodeRequest(index, {...request, type: 'message', session: session!, sequence: ++sequence, text}),
		);
		emit(socket, 'submit', requests);
	};
}

/** Sends frames as fast as the replica reads them. */
async function flood(socket: WebSocket, send: (onSent?: () => void) => void): Promise<void> {
	while (isOpen(socket)) {
		for (let count = 0; count < 500; count++) send();
		await new Promise<void>(send);
	}
}

const attacks: Readonly<Record<string, Attack>> = {
	pings: {
		connections: 4,
		async run(endpoints) {
			const socket = await join(endpoints);
			pauseReading(socket);
			await flood(socket, onSent => socket.ping('x'.repeat(100), true, onSent));
		},
	},
	fragments: {
		connections: 32,
		async run(endpoints) {
			const socket = await connect(endpoints);
			await flood(socket, onSent => socket.send('4', {fin: false}, onSent));
		},
	},
	unfinished: {
		connections: 250,
		async run(endpoints) {
			const socket = await join(endpoints);
			socket.send(`42["submit","${'x'.repeat(200_000)}`, {fin: false});
			while (isOpen(socket)) await pause(500);
		},
	},
	sessions: {
		connections: 10,
		async run(endpoints) {
			const socket = await join(endpoints);
			// A person has one nick, so sessions under other nicks would be denied.
			const nick = random();
			for (let index = 0; isOpen(socket); index++) (await openSession(socket, index, nick))('x', 8);
		},
	},
	presence: {
		connections: 4,
		async run(endpoints) {
			const socket = await join(endpoints);
			while (isOpen(socket)) {
				const people = Array.from({length: 20}, () => ({nick: random(), rooms: ['#main'], away: null}));
				emit(socket, 'presence', people);
				await pause(1000);
			}
		},
	},
	connections: {
		connections: 300,
		async run(endpoints) {
			const socket = await join(endpoints);
			while (isOpen(socket)) {
				emit(socket, 'subscribe', {after: 0});
				await pause(1000);
			}
		},
	},
	texts: {
		connections: 10,
		async run(endpoints) {
			const socket = await join(endpoints);
			const write = await openSession(socket, 0, random());
			for (; isOpen(socket); await pause(100)) write('x'.repeat(4096), 10);
		},
	},
};

const [, , configPath, attackName] = process.argv;
const {connections, run} = attacks[attackName!]!;
process.on('SIGTERM', () => process.exit(0));

async function attack(endpoints: Endpoints): Promise<void> {
	for (;;) await run(endpoints).catch(() => pause(100));
}

for (let count = 0; count < connections; count++) {
	for (const {certificate, port} of readConfig(configPath!).replicas)
		for (const network of networks) void attack({port, certificate, network});
	await pause(10);
}
