import {createHash} from 'node:crypto';

/** The length at which a chunk is complete, in characters. */
const chunkLength = 262_144;
/** The number of array elements that are encoded together. */
const sliceLength = 500;

const endOfLine = (checksum: string) => `,"checksum":"${checksum}"}\n`;
const endLength = endOfLine('0'.repeat(64)).length;

/** Encodes a non-empty object of plain data as one line of JSON, with a checksum as its last key. */
export const encodeChecksummed = (data: object): string => [...checksummedChunks(data)].join('');

/**
 * Yields the line of `encodeChecksummed` in chunks, so that a long one is never in memory as a whole. `data`
 * must not change until the last chunk.
 */
export function* checksummedChunks(data: object): Generator<string> {
	const hasher = createHash('sha256');
	let chunk = '';
	for (const piece of jsonPieces(data)) {
		if (chunk.length >= chunkLength) {
			hasher.update(chunk);
			yield chunk;
			chunk = '';
		}

		chunk += piece;
	}

	yield chunk.slice(0, -1) + endOfLine(hasher.update(chunk).digest('hex'));
}

/** Yields the text of `JSON.stringify` for plain data, split between properties and within long arrays. */
function* jsonPieces(value: unknown): Generator<string> {
	if (Array.isArray(value)) {
		yield '[';
		for (let start = 0; start < value.length; start += sliceLength) {
			if (start > 0) yield ',';
			yield JSON.stringify(value.slice(start, start + sliceLength)).slice(1, -1);
		}

		yield ']';
	} else if (typeof value === 'object' && value !== null) {
		const properties = Object.entries(value).filter(([, property]) => property !== undefined);
		yield '{';
		for (const [index, [key, property]] of properties.entries()) {
			if (index > 0) yield ',';
			yield `${JSON.stringify(key)}:`;
			yield* jsonPieces(property);
		}

		yield '}';
	} else yield JSON.stringify(value);
}

/** Decodes a line; undefined if its checksum is wrong. JSON alone would miss a flipped bit in a number. */
export function decodeChecksummed(line: string): Readonly<Record<string, unknown>> | undefined {
	const checksum = createHash('sha256').update(line.slice(0, -endLength)).update('}').digest('hex');
	if (!line.startsWith('{') || !line.endsWith(endOfLine(checksum))) return undefined;
	const {checksum: _, ...data} = JSON.parse(line);
	return data;
}
