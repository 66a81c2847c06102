/** The host and port on which a replica listens. */
export type Address = {readonly host: string; readonly port: number};

export const formatAddress = ({host, port}: Address): string =>
	`${host.includes(':') ? `[${host}]` : host}:${port}`;

/** The failure reason for a connection attempt that timed out. */
export const noAnswer = 'no answer';
/** The failure reason for a server that does not present the expected certificate. */
export const otherCertificate = 'has a different certificate';
/** The failure reason for a server that was expected to speak TLS but does not. */
export const notEncrypted = 'does not use TLS';
