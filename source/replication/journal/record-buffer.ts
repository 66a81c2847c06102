import {headerBytes} from './record.ts';

const initialBytes = 1 << 18;
const maxReusedBytes = 1 << 22;

/**
 * Accumulates the payload of a record, leaving room for the header. Data that waits for a slow disk thus
 * stays off the small JavaScript heap, and is written without another copy.
 */
export class RecordBuffer {
	bytes = Buffer.allocUnsafe(initialBytes);
	/** The number of bytes in use, including the header. */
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

	/** Empties the buffer for the next record and returns it; undefined if it is too large to keep. */
	recycle(): RecordBuffer | undefined {
		this.length = headerBytes;
		return this.bytes.length > maxReusedBytes ? undefined : this;
	}
}
