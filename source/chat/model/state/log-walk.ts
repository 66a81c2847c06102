import type {Slot} from '../../../consensus/index.ts';
import {type LogPoint, nextHash} from '../../../replication/index.ts';
import {type RedactedSlots, withoutTexts} from './redaction.ts';

/** The encoded lines of a slot, and the log point at which they end. */
export type LogSlot = {readonly end: LogPoint; readonly lines: Buffer};

/**
 * Splits the bytes of a chat.jsonl into slots and computes the hash chain. Only the start of each line is
 * parsed, since the hash covers every byte. Recovery, catch-up and `verify` all read logs through this class.
 * A log whose first line is a full state may start at any slot and position.
 */
export class LogWalk {
	/** The end of the last slot known to be complete. */
	end: LogPoint;
	/** The offset of the first invalid line, at which the walk stops. */
	damagedAt: number | undefined;
	redacted: RedactedSlots;
	/** The buffered bytes after `end`. */
	#rest: Buffer = Buffer.alloc(0);

	/** The texts in `redacted` are returned blank, even if a crash has left them in the file. */
	constructor(from: LogPoint, redacted: RedactedSlots = new Map()) {
		this.end = from;
		this.redacted = redacted;
	}

	/**
	 * Consumes the next bytes, and returns the slots they complete; a slot is complete once the next one
	 * starts. If `memory` is large enough it is used as the buffer, and the returned lines are valid only until
	 * the next call.
	 */
	add(bytes: Buffer, memory?: Buffer): LogSlot[] {
		const slots: LogSlot[] = [];
		const buffer = memory || this.#rest.length > 0 ? join(this.#rest, bytes, memory) : bytes;
		const startByte = this.end.bytes;
		let {slot, position} = this.end;
		let slotStart = 0;
		let start = 0;
		for (let next = buffer.indexOf(10) + 1; next > 0; next = buffer.indexOf(10, start) + 1) {
			const head = headAt(buffer, start);
			const isFollowing =
				head !== undefined &&
				head.slot >= (start === slotStart ? slot + 1 : slot) &&
				(head.position === position ||
					head.position === position + 1 ||
					(startByte + start === 0 && statePattern.test(buffer.toString('latin1', 0, 64))));
			if (!isFollowing) {
				this.damagedAt = startByte + start;
				break;
			}

			if (head.slot !== slot && start > slotStart) {
				slots.push(this.#complete(slot, position, buffer.subarray(slotStart, start)));
				slotStart = start;
			}

			({slot, position} = head);
			start = next;
		}

		this.#rest = buffer.subarray(slotStart, this.damagedAt === undefined ? buffer.length : start);
		return slots;
	}

	/** Ends the walk and returns the last slot, if any. A trailing partial line is ignored. */
	finish(): LogSlot[] {
		const lines = this.#rest.subarray(0, this.#rest.lastIndexOf(10) + 1);
		const last = headAt(lines, lines.lastIndexOf(10, -2) + 1);
		this.#rest = Buffer.alloc(0);
		return last ? [this.#complete(last.slot, last.position, lines)] : [];
	}

	#complete(slot: Slot, position: number, found: Buffer): LogSlot {
		const {bytes, hash} = this.end;
		const redacted = this.redacted.get(slot);
		const lines = redacted ? withoutTexts(found, bytes, redacted) : found;
		const next = nextHash(hash, lines);
		const isRedacted = next === redacted?.redactedHash;
		this.end = {slot, position, bytes: bytes + lines.length, hash: isRedacted ? redacted.hash : next};
		return {end: this.end, lines};
	}
}

function join(first: Buffer, second: Buffer, memory: Buffer = Buffer.alloc(0)): Buffer {
	const length = first.length + second.length;
	if (length > memory.length) return Buffer.concat([first, second]);
	// `first` may be a view of `memory`; `set` handles the overlap.
	memory.set(first);
	memory.set(second, first.length);
	return memory.subarray(0, length);
}

/** The start of every line. */
export const positionKey = Buffer.from('{"position":');
const slotKey = Buffer.from(',"slot":');
const comma = 44;
const statePattern = /^\{"position":\d+,"slot":\d+,"state":/;

/**
 * Parses the position and slot of the line that starts at `start`. Written by hand because a regular
 * expression is ten times slower, and would cost more than hashing the line.
 */
function headAt(bytes: Buffer, start: number): Pick<LogPoint, 'position' | 'slot'> | undefined {
	const position = numberAfter(positionKey, bytes, start);
	const slot = position && numberAfter(slotKey, bytes, position.end);
	return slot && bytes[slot.end] === comma ? {position: position.value, slot: slot.value} : undefined;
}

function numberAfter(key: Buffer, bytes: Buffer, start: number) {
	for (let index = 0; index < key.length; index++) if (bytes[start + index] !== key[index]) return undefined;
	const first = start + key.length;
	let end = first;
	let value = 0;
	for (let digit = bytes[end]! - 48; digit >= 0 && digit <= 9; digit = bytes[++end]! - 48)
		value = 10 * value + digit;
	return end > first ? {value, end} : undefined;
}
