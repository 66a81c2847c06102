/** Where a replica listens. */
export type Address = {readonly host: string; readonly port: number};

export const formatAddress = ({host, port}: Address): string =>
	`${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Neither an answer nor an error in time. */
export const noAnswer = 'no answer';
