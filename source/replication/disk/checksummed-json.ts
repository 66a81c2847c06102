import {hash} from 'node:crypto';

/** Encodes a non-empty object as one line of JSON, with a checksum as its last key. */
export function encodeChecksummed(data: object): string {
	const text = JSON.stringify(data);
	return `${text.slice(0, -1)},"checksum":"${hash('sha256', text)}"}\n`;
}

/**
 * Decodes a line; undefined if its checksum is wrong. JSON alone would not detect a flipped bit in a number.
 */
export function decodeChecksummed(line: string): Readonly<Record<string, unknown>> | undefined {
	const [, start, checksum] = /^(\{.*),"checksum":"([0-9a-f]{64})"\}\n$/s.exec(line) ?? [];
	const text = `${start}}`;
	return hash('sha256', text) === checksum ? JSON.parse(text) : undefined;
}
