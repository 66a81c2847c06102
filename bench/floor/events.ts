import {io, type Socket} from 'socket.io-client';

/** The floor's whole protocol. Nothing is authenticated or validated. */
export type FloorEvents = {
	/** From a client to the leader: one text for each session that is ready. */
	submit(texts: readonly string[]): void;
	/** From the leader to a client: its oldest unanswered `submit` is on disk on a majority. */
	done(): void;
	/** From a follower to the leader, or from a subscriber to a follower: asks for all further slots. */
	follow(onFollowing: () => void): void;
	accept(slot: number, texts: readonly string[]): void;
	accepted(slot: number): void;
	/** From a follower to its subscribers: the texts of a decided slot. */
	messages(texts: readonly string[]): void;
};

/** Opens a new connection to a replica of the floor, whose certificate is self-signed. */
export const dial = (url: string): Socket<FloorEvents> =>
	io(url, {transports: ['websocket'], forceNew: true, rejectUnauthorized: false}).on(
		'connect_error',
		error => {
			throw error;
		},
	);
