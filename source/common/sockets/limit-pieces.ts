import type {Duplex} from 'node:stream';

/**
 * Destroys a socket once more than `maxPieces` TCP reads or TLS records have arrived, not counting those
 * during which `isExempt` holds. A piece may be a single byte, yet takes hundreds while it waits. Node passes
 * each one to `push`, whereas `data` events would miss those that pile up in a paused socket. See
 * docs/dependencies.md.
 */
export function limitPieces(socket: Duplex, maxPieces: number, isExempt: () => boolean): void {
	const push = socket.push.bind(socket);
	let pieces = 0;
	socket.push = (piece, encoding) => {
		if (piece !== null && !isExempt() && ++pieces > maxPieces) socket.destroy();
		return push(piece, encoding);
	};
}
