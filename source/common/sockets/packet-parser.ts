import {EventEmitter} from 'node:events';

/** A packet of socket.io's protocol, version 5. */
type Packet = {readonly type: number; readonly nsp: string; readonly data?: unknown};

const [connect, disconnect, event] = [0, 1, 2];
/** An event has a name and one argument. The library passes all to its listeners, and very many would overflow the stack. */
const maxEventLength = 16;
/** Events of the library itself, which the other end must not be able to cause. */
const reservedEvents = new Set([
	...['connect', 'connect_error', 'disconnect', 'disconnecting'],
	...['newListener', 'removeListener'],
]);

/** Undefined if the text is no such packet. */
function decodePacket(text: string): Packet | undefined {
	const type = text.charCodeAt(0) - 48;
	// A number before an event asks for an acknowledgement, which is never sent.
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

class Decoder extends EventEmitter {
	/** Throws if the text is no such packet. Then the library closes the connection. */
	add(text: string): void {
		const packet = decodePacket(text);
		if (!packet) throw new Error('invalid packet');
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
 * socket.io's own format, as far as it is used here: one namespace, no acknowledgements, nothing binary. The library's parser
 * searches each event for binary data, field by field.
 */
export const parser = {Encoder, Decoder};
