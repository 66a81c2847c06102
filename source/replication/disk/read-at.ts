import type {ReadableFile} from './disk.ts';

/**
 * Reads `length` bytes at `position`, resuming after short reads (as on 9p), so the result is shorter only at
 * the end of the file. Reuses `spare` if it is large enough.
 */
export async function readAt(
	file: ReadableFile,
	position: number,
	length: number,
	spare?: Buffer,
): Promise<Buffer> {
	const buffer = spare && spare.length >= length ? spare : Buffer.allocUnsafeSlow(length);
	let filled = 0;
	while (filled < length) {
		const {bytesRead} = await file.read(buffer, filled, length - filled, position + filled);
		if (bytesRead === 0) break;
		filled += bytesRead;
	}

	return buffer.subarray(0, filled);
}
