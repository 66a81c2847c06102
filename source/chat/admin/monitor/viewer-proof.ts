import {createHmac} from 'node:crypto';

/**
 * Returns what a page sends to `paxos-chat web` instead of the key in its link. The port of a stopped server
 * may have passed to somebody else, to whom the proof is useless: it holds only for the process that has
 * issued `challenge`, and only if that process listens on the same `port` as the one that served the page.
 */
export const viewerProof = (key: string, port: number, challenge: string): string =>
	createHmac('sha256', Buffer.from(key)).update(`${port} ${challenge}`).digest('hex');
