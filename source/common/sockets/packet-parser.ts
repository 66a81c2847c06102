import {EventEmitter} from 'node:events';

/** A packet of socket.io's protocol, version 5. */
type Packet = {readonly type: number; readonly nsp: string; readonly data?: unknown};

const [connect, disconnect, event] = [0, 1, 2];
/**
 * The maximum number of items in an event; ours have a name and one argument. socket.io spreads them into
 * listener calls, so a huge number would overflow the stack.
 */
const maxEventLength = 16;
/** Event names reserved by socket.io, which the remote end must not be able to trigger. */
const reservedEvents = new Set([
	...['connect', 'connect_error', 'disconnect', 'disconnecting'],
	...['newListener', 'removeListener'],
]);

/** Decodes an untrusted packet; undefined if it is malformed or unsupported. */
function decodePacket(text: string): Packet | undefined {
	const type = text.charCodeAt(0) - 48;
	// Skip the acknowledgement id that may precede an event. Acknowledgements are never sent.
	const json = type === event && text[1] !== '[' ? text.replace(/^\d+/, '') : text.slice(1);
	try {
		const data: unknown = json === '' ? undefined : JSON.parse(json);
		return isValid(type, data) ? {type, nsp: '/', data} : undefined;
	} catch {
		return undefined;
	}
}

class Encoder {
	encode({type, data}: Packet): string[] {
		return [data === undefined ? `${type}` : type + JSON.stringify(data)];
	}
}

/** Decodes the packets of one connection. */
class Decoder extends EventEmitter {
	#hasConnected = false;

	/** Decodes and emits a packet. Throws if it is invalid, which makes socket.io close the connection. */
	add(text: string): void {
		const packet = decodePacket(text);
		if (!packet) throw new Error('invalid packet');
		if (packet.type === connect) {
			// socket.io would create a socket for each CONNECT packet that arrives in the same read.
			if (this.#hasConnected) throw new Error('already connected');
			this.#hasConnected = true;
		}

		this.emit('decoded', packet);
	}

	destroy(): void {}
}

function isValid(type: number, data: unknown): boolean {
	if (type === event) {
		const [name] = Array.isArray(data) && data.length <= maxEventLength ? data : [];
		return typeof name === 'string' && !reservedEvents.has(name);
	}

	if (data === undefined) return type === connect || type === disconnect;
	return type === connect && typeof data === 'object' && data !== null && !Array.isArray(data);
}

/**
 * A socket.io parser for the subset of the format used here: one namespace, no acknowledgements and no binary
 * data. It is faster than the default parser, which scans every field of every event for binary data.
 */
export const parser = {Encoder, Decoder};
