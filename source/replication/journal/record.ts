import {crc32} from 'node:zlib';
import {TooNewError, UserError} from '../../common/errors.ts';

/**
 * The unit of the journal: the entries that share one write and one sync (group commit). Offsets in bytes:
 *
 *   0  magic       ff 70 78 67; UTF-8 text never contains ff, so a payload cannot look like a record
 *   4  checksum    CRC-32 of everything after it
 *   8  length      of the payload, in bytes
 *  12  previous    checksum of the previous record, also across segments
 *  16  number      48 bits; increases by one per record, also across restarts
 *  22  format      3
 *  24  payload     entries as text, one per line
 */
export type JournalRecord = RecordId & {
	readonly previousChecksum: number;
	readonly bytes: Buffer;
};

/** Identifies a record. Its checksum depends on all earlier records. */
export type RecordId = {readonly number: number; readonly checksum: number};

export const magic = Buffer.from([0xff, 0x70, 0x78, 0x67]);
export const headerBytes = 24;
const format = 3;

/** Writes the header in front of the payload, which begins at `headerBytes`. Returns the checksum. */
export function writeHeader(buffer: Buffer, payloadBytes: number, number: number, previous: number): number {
	buffer.set(magic);
	buffer.writeUInt32LE(payloadBytes, 8);
	buffer.writeUInt32LE(previous, 12);
	buffer.writeUIntLE(number, 16, 6);
	buffer.writeUInt16LE(format, 22);
	const checksum = crc32(buffer.subarray(8, headerBytes + payloadBytes));
	buffer.writeUInt32LE(checksum, 4);
	return checksum;
}

/** Returns the record at this offset, if it is intact. Throws a UserError for an unknown format. */
export function recordAt(buffer: Buffer, offset: number): JournalRecord | undefined {
	if (offset + headerBytes > buffer.length) return undefined;
	if (buffer.readUInt32BE(offset) !== magic.readUInt32BE(0)) return undefined;
	const end = offset + headerBytes + buffer.readUInt32LE(offset + 8);
	if (end > buffer.length) return undefined;
	const checksum = buffer.readUInt32LE(offset + 4);
	if (crc32(buffer.subarray(offset + 8, end)) !== checksum) return undefined;
	const written = buffer.readUInt16LE(offset + 22);
	if (written > format)
		throw new TooNewError(`the journal has format ${written}, but this release reads only format ${format}`);
	if (written !== format)
		throw new UserError(
			`the journal has format ${written}, but this version reads only format ${format}: use the version that wrote it`,
		);
	return {
		number: buffer.readUIntLE(offset + 16, 6),
		checksum,
		previousChecksum: buffer.readUInt32LE(offset + 12),
		bytes: buffer.subarray(offset, end),
	};
}

export const payloadOf = (record: JournalRecord): string => record.bytes.toString('utf8', headerBytes);
