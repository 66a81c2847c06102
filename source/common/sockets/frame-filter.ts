import type {Socket} from 'socket.io-client';
import {attempt} from '../system-errors.ts';

/** The longest ping timeout that a server may announce: one day, which in effect disables it. */
export const maxPingTimeoutMs = 86_400_000;

type Frame = {type: string; readonly data?: unknown};

/**
 * Hides unexpected frames from socket.io-client, which trusts its server: a frame like `0{` or `44` would
 * crash the process with an uncatchable exception. `onUnexpected` is called for each such frame.
 */
export function filterFrames({io: {engine}}: {readonly io: Socket['io']}, onUnexpected: () => void): void {
	let isOpen = false;
	engine.on('packet', (packet: Frame) => {
		if (isOpen ? isExpectedFrame(packet) : isOpenFrame(packet)) {
			isOpen = true;
			return;
		}

		// Leave `error` packets alone: they are harmless, and engine.io uses one object for all of them.
		if (packet.type !== 'error') packet.type = 'noop';
		onUnexpected();
	});
}

/** Returns whether a frame is a valid engine.io `open` packet, which must come first. */
function isOpenFrame({type, data}: Frame): boolean {
	if (type !== 'open' || typeof data !== 'string' || data.length > 1000) return false;
	const {sid, upgrades, pingInterval, pingTimeout} = attempt(() => JSON.parse(data)) ?? {};
	if (typeof sid !== 'string' || !Array.isArray(upgrades) || upgrades.length > 0) return false;
	return [pingInterval, pingTimeout].every(
		ms => Number.isSafeInteger(ms) && ms > 0 && ms <= maxPingTimeoutMs,
	);
}

/**
 * Returns whether a frame is valid after `open`: a control packet, or a connect, disconnect or event message.
 */
function isExpectedFrame({type, data}: Frame): boolean {
	if (type === 'message') return typeof data === 'string' && /^(?:0\{|1$|2\[)/.test(data);
	return type === 'ping' || type === 'noop' || type === 'close';
}
