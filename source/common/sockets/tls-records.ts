/**
 * The size of a TLS record, none of whose bytes are visible to the receiver until it is complete. At the
 * default of 16 KiB, a slow link would seem silent for seconds.
 */
export const tlsRecordBytes = 2048;
