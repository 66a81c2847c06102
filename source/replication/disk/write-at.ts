import type {LogFile} from './disk.ts';

/** Writes to the page cache, resuming after short writes (as on a nearly full disk). Throws on error. */
export function writeAt(file: LogFile, bytes: Buffer, position: number): void {
	for (let from = 0; from < bytes.length; ) {
		const count = file.write(bytes, from, bytes.length - from, position + from);
		if (count === 0) throw new Error('no bytes were written');
		from += count;
	}
}
