import {once} from 'node:events';
import {fdatasync, fsyncSync, openSync, writeFileSync, writeSync} from 'node:fs';
import {createServer} from 'node:http';
import {createServer as createTlsServer} from 'node:https';
import type {AddressInfo} from 'node:net';
import {Server, type Socket} from 'socket.io';
import type {ServerCertificate} from '../../source/chat/model/configuration/certificate.ts';
import {dial, type FloorEvents} from './events.ts';

/**
 * The argument, as JSON, of a replica of the floor, which only moves texts over socket.io and syncs them. The
 * replica sends its URL to the parent process when it is ready.
 */
export type FloorReplicaOptions = {
	readonly journalPath: string;
	readonly certificate: ServerCertificate | undefined;
	readonly role:
		| {readonly kind: 'leader'; readonly f: number}
		| {readonly kind: 'follower'; readonly leaderUrl: string};
};
type Submission = {readonly socket: Socket<FloorEvents>; readonly texts: readonly string[]};

const {journalPath, certificate, role}: FloorReplicaOptions = JSON.parse(process.argv[2]!);
process.once('disconnect', () => process.exit(0));

// The journal is preallocated like the real one, so that a sync does not have to write the file's size.
const journalBytes = 32 * 1024 * 1024;
const journal = openSync(journalPath, 'w');
writeFileSync(journal, Buffer.alloc(journalBytes));
fsyncSync(journal);
let position = 0;

const httpServer = certificate ? createTlsServer(certificate) : createServer();
const server = new Server<FloorEvents>(httpServer, {transports: ['websocket'], serveClient: false});

function store(texts: readonly string[], onSynced: () => void): void {
	const record = JSON.stringify(texts);
	if (position + record.length > journalBytes) position = 0;
	position += writeSync(journal, record, position);
	fdatasync(journal, error => {
		if (error) throw error;
		onSynced();
	});
}

/** Proposes all waiting texts, one slot at a time. A slot needs the syncs of the leader and `f` followers. */
function lead(f: number): void {
	let waiting: Submission[] = [];
	let slot = 0;
	let open: {readonly batch: readonly Submission[]; isSynced: boolean; votes: number} | undefined;

	function propose(): void {
		if (open || waiting.length === 0) return;
		const proposal = {batch: waiting, isSynced: false, votes: 0};
		open = proposal;
		waiting = [];
		const texts = proposal.batch.flatMap(each => each.texts);
		server.to('following').emit('accept', ++slot, texts);
		store(texts, () => {
			proposal.isSynced = true;
			answerIfDecided();
		});
	}

	function answerIfDecided(): void {
		if (!open?.isSynced || open.votes < f) return;
		const {batch} = open;
		open = undefined;
		propose();
		for (const {socket} of batch) socket.emit('done');
	}

	server.on('connection', socket => {
		socket.on('submit', texts => {
			if (waiting.length === 0) setImmediate(propose);
			waiting.push({socket, texts});
		});
		socket.on('accepted', acceptedSlot => {
			if (!open || acceptedSlot !== slot) return;
			open.votes++;
			answerIfDecided();
		});
	});
}

/** Syncs and acknowledges each slot. A new slot implies that the previous one is decided. */
async function follow(leaderUrl: string): Promise<void> {
	const leader = dial(leaderUrl);
	let previous: readonly string[] = [];
	leader.on('accept', (slot, texts) => {
		store(texts, () => leader.emit('accepted', slot));
		if (server.engine.clientsCount > 0) server.to('following').emit('messages', previous);
		previous = texts;
	});
	await new Promise<void>(resolve => leader.emit('follow', resolve));
}

server.on('connection', socket => {
	socket.on('follow', async onFollowing => {
		await socket.join('following');
		onFollowing();
	});
});
if (role.kind === 'leader') lead(role.f);
else await follow(role.leaderUrl);
await once(httpServer.listen({port: 0, host: '127.0.0.1', backlog: 2048}), 'listening');
const {port} = httpServer.address() as AddressInfo;
process.send!(`${certificate ? 'wss' : 'ws'}://127.0.0.1:${port}`);
