import {headerBytes} from './record.ts';

const initialBytes = 1 << 18;
const maxReusedBytes = 1 << 22;

/**
 * Collects the payload of a record, behind space for its header. Payload that waits for a slow disk is kept
 * outside the JavaScript heap, which is small, and is not copied again when it is written.
 */
export class RecordBuffer {
	bytes = Buffer.allocUnsafe(initialBytes);
	/** Bytes in use, with the header. */
	length = headerBytes;

	append(text: string): void {
		// UTF-8 needs at most three bytes for each UTF-16 code unit.
		const neededBytes = this.length + text.length * 3;
		if (neededBytes > this.bytes.length) {
			const larger = Buffer.allocUnsafe(Math.max(neededBytes, 2 * this.bytes.length));
			this.bytes.copy(larger, 0, 0, this.length);
			this.bytes = larger;
		}

		this.length += this.bytes.write(text, this.length, 'utf8');
	}

	/** Empties the buffer for the next record. Undefined if it is too large to keep. */
	recycle(): RecordBuffer | undefined {
		this.length = headerBytes;
		return this.bytes.length > maxReusedBytes ? undefined : this;
	}
}
