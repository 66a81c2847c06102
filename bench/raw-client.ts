import {WebSocket} from 'ws';
import {helloOf, newCredentials} from '../source/chat/model/people/credentials.ts';
import {type Challenge, paths, protocolVersion} from '../source/chat/model/protocol/events.ts';

/** The endpoints of a raw WebSocket client. Such clients are cheap enough to run thousands in one process. */
export type Endpoints = {
	readonly port: number;
	readonly certificate: string | undefined;
	/** The local address to connect from, such as 127.0.0.1. */
	readonly network: string;
};

export const isOpen = (socket: WebSocket) => socket.readyState === WebSocket.OPEN;
export const emit = (socket: WebSocket, ...event: readonly unknown[]) =>
	socket.send(`42${JSON.stringify(event)}`);

export function connect({certificate, network, port}: Endpoints): Promise<WebSocket> {
	const query = `EIO=4&transport=websocket&version=${protocolVersion}`;
	const url = `${certificate ? 'wss' : 'ws'}://127.0.0.1:${port}${paths.clients}?${query}`;
	const socket = new WebSocket(url, {localAddress: network, rejectUnauthorized: false});
	socket.on('message', data => {
		if (String(data) === '2') socket.send('3');
	});
	return new Promise((resolve, reject) => {
		socket.on('error', reject);
		socket.once('message', () => resolve(socket));
	});
}

/** Resolves with the payload of the next event of this name. Rejects if the socket closes first. */
export const next = <Data>(socket: WebSocket, name: string): Promise<Data> =>
	new Promise((resolve, reject) => {
		const onClose = () => reject(new Error('closed'));
		const onMessage = (data: unknown) => {
			const frame = String(data);
			if (!frame.startsWith(`42["${name}"`)) return;
			socket.off('message', onMessage).off('close', onClose);
			resolve(JSON.parse(frame.slice(2))[1]);
		};
		socket.on('message', onMessage).on('close', onClose);
	});

export async function join(endpoints: Endpoints): Promise<WebSocket> {
	const socket = await connect(endpoints);
	socket.send('40');
	const challenge = await next<Challenge>(socket, 'challenge');
	emit(socket, 'hello', helloOf('client', newCredentials(), challenge, endpoints.certificate));
	await next(socket, 'welcome');
	return socket;
}
