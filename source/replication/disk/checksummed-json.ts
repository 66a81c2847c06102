import {hash} from 'node:crypto';

/** Encodes an object as a line of JSON with a checksum as its last key. It must have other keys. */
export function encodeChecksummed(data: object): string {
	const text = JSON.stringify(data);
	return `${text.slice(0, -1)},"checksum":"${hash('sha256', text)}"}\n`;
}

/** Undefined if any byte has changed. A flipped bit in a number would otherwise go unnoticed. */
export function decodeChecksummed(line: string): Readonly<Record<string, unknown>> | undefined {
	const [, start, checksum] = /^(\{.*),"checksum":"([0-9a-f]{64})"\}\n$/s.exec(line) ?? [];
	const text = `${start}}`;
	return hash('sha256', text) === checksum ? JSON.parse(text) : undefined;
}
