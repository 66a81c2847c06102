import type {Socket} from 'socket.io-client';

type Frame = {type: string; readonly data?: unknown};

/**
 * Hides unexpected frames from socket.io-client. It trusts its server: a frame like `0{` or `44` would end
 * this process with an exception that cannot be caught. `onUnexpected` is called for each such frame.
 */
export function filterFrames({io: {engine}}: {readonly io: Socket['io']}, onUnexpected: () => void): void {
	let isOpen = false;
	engine.on('packet', (packet: Frame) => {
		if (isOpen ? isExpectedFrame(packet) : isOpenFrame(packet)) {
			isOpen = true;
			return;
		}

		// Frames that cannot be parsed are one shared object, and harmless.
		if (packet.type !== 'error') packet.type = 'noop';
		onUnexpected();
	});
}

/** The first frame opens the engine.io connection. */
function isOpenFrame({type, data}: Frame): boolean {
	if (type !== 'open' || typeof data !== 'string' || data.length > 1000) return false;
	try {
		const {sid, upgrades, pingInterval, pingTimeout} = JSON.parse(data);
		if (typeof sid !== 'string' || !Array.isArray(upgrades) || upgrades.length > 0) return false;
		return [pingInterval, pingTimeout].every(ms => Number.isSafeInteger(ms) && ms > 0 && ms <= 60_000);
	} catch {
		return false;
	}
}

/** Later frames are pings, and messages that connect, disconnect or carry an event. */
function isExpectedFrame({type, data}: Frame): boolean {
	if (type === 'message') return typeof data === 'string' && /^(?:0\{|1$|2\[)/.test(data);
	return type === 'ping' || type === 'noop' || type === 'close';
}
