import {join} from 'node:path';
import {type FileOperations, type FileReader, type LogFileSystem, writeAll} from '../disk/disk.ts';

export type Segment = {
	readonly number: number;
	readonly path: string;
	readonly fd: number;
	position: number;
};

/**
 * The buffer used to zero-fill segments. It is small because Linux sizes page-cache folios to match the
 * write, and each sync processes a whole folio.
 */
const zeros = Buffer.alloc(1 << 16);

const segmentPath = (directory: string, number: number) =>
	join(directory, `${String(number).padStart(8, '0')}.segment`);

export const isSegmentName = (name: string): boolean => /^\d{8,}\.segment$/.test(name);

/** Lists the segments in a directory, oldest first. */
export async function listSegments(
	reader: FileReader,
	directory: string,
): Promise<{number: number; path: string}[]> {
	const names = await reader.list(directory);
	return names
		.filter(isSegmentName)
		.map(name => ({number: Number.parseInt(name, 10), path: join(directory, name)}))
		.sort((a, b) => a.number - b.number);
}

/**
 * Creates a segment that starts with `head` and is zero-filled to `bytes`. Later writes then leave its
 * metadata unchanged, which halves the time of a sync. The file gets its final name only once it is durable;
 * after a crash, the next start creates it again.
 */
export async function createSegment(
	files: FileOperations,
	directory: string,
	number: number,
	bytes: number,
	head: Buffer = Buffer.alloc(0),
): Promise<Segment> {
	const path = segmentPath(directory, number);
	const unfinished = `${path}.new`;
	const fd = await files.create(unfinished);
	try {
		for (let at = 0; at < bytes; at += zeros.length)
			await writeAll(files, fd, zeros.subarray(0, Math.min(zeros.length, bytes - at)), at);
		await writeAll(files, fd, head, 0);
		await files.fsync(fd);
		await files.rename(unfinished, path);
		await files.syncDirectory(directory);
	} catch (error) {
		await files.close(fd);
		throw error;
	}
	return {number, path, fd, position: head.length};
}

/** A segment's path, and the offset at which its intact records end. */
export type SegmentExtent = {readonly path: string; readonly intactBytes: number};

/**
 * Truncates segments to their records, which needs no free space. Nothing is synced: recovery reads the same
 * records at either length, and the next start repeats a truncation that a power cut has undone.
 */
export async function trimSegments(files: LogFileSystem, segments: readonly SegmentExtent[]): Promise<void> {
	for (const {path, intactBytes} of segments) {
		const file = await files.openLog(path);
		await file.truncate(intactBytes).finally(() => file.close());
	}
}

export async function removeSegments(
	files: FileOperations,
	directory: string,
	paths: readonly string[],
): Promise<void> {
	if (paths.length === 0) return;
	for (const path of paths) await files.unlink(path);
	await files.syncDirectory(directory);
}
