import type {Duplex} from 'node:stream';
import {TLSSocket} from 'node:tls';

/**
 * The size of a TLS record, none of whose bytes are visible to the receiver until it is complete. At the
 * default of 16 KiB, a slow link would seem silent for seconds.
 */
export const tlsRecordBytes = 2048;

/** Makes a TLS connection send records of `tlsRecordBytes`. Does nothing to an unencrypted or closed one. */
export function limitTlsRecords(stream: Duplex): void {
	// Node throws for a destroyed socket, whose last packets may still be handled.
	if (stream instanceof TLSSocket && !stream.destroyed) stream.setMaxSendFragment(tlsRecordBytes);
}
