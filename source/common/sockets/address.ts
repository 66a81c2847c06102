/** Where a replica listens. */
export type Address = {readonly host: string; readonly port: number};

export const formatAddress = ({host, port}: Address): string =>
	`${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Neither an answer nor an error in time. */
export const noAnswer = 'no answer';
/** The reason for a server that does not present the expected certificate. */
export const otherCertificate = 'has another certificate';
/** The reason for a server that does not speak TLS although it should. */
export const notEncrypted = 'does not encrypt';
