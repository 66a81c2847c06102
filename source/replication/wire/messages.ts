import type {Epoch, Message, Slot} from '../../consensus/index.ts';

export type Tagged = {readonly type: string};

/** Everything that replicas send each other. `Transfer` belongs to the state machine. */
export type PeerMessage<Command, Transfer> = Message<Command> | LibraryMessage | Transfer;

export type LibraryMessage = LogHash | ReadMessage | Probe | Receipt;

/** The sender's hash after this slot, as 64 hex digits. See `DivergenceDetector`. */
export type LogHash = {readonly type: 'logHash'; readonly slot: Slot; readonly hash: string};

/** A query or answer of a quorum read; see `LinearizableReads`. */
export type ReadMessage = AcceptedRequest | AcceptedSlot;
/** Asks a voter for its highest accepted slot. */
type AcceptedRequest = {readonly type: 'acceptedRequest'; readonly round: number};
/** The highest slot for which the sender has voted, in its current epoch or an earlier one. */
export type AcceptedSlot = {
	readonly type: 'acceptedSlot';
	readonly round: number;
	readonly epoch: Epoch;
	readonly slot: Slot;
};

/** A `ping` is answered with a `pong` of the same number. See `RetransmissionLimiter`. */
export type Probe = {readonly type: 'ping' | 'pong'; readonly number: number};

/** Confirms that this many more bytes of a slow transmission have arrived. See `BusyLinks`. */
export type Receipt = {readonly type: 'receipt'; readonly bytes: number};

const libraryMessages: Readonly<Record<LibraryMessage['type'], true>> = {
	logHash: true,
	acceptedRequest: true,
	acceptedSlot: true,
	ping: true,
	pong: true,
	receipt: true,
};
export const isLibraryMessage = (message: Tagged): message is LibraryMessage =>
	message.type in libraryMessages;

const coreMessages: Readonly<Record<Message<unknown>['type'], true>> = {
	heartbeat: true,
	prepare: true,
	promise: true,
	accept: true,
	accepted: true,
	request: true,
	logRequest: true,
	logEntries: true,
	compacted: true,
};
export const isCoreMessage = <Command>(message: Tagged): message is Message<Command> =>
	message.type in coreMessages;
