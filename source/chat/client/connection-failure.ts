/** Why a connection has failed or ended. Programs decide by `kind`, and `reason` is for people. */
export type ConnectionFailure = {
	/** `denied` means that the user has no read access, or that the protocol versions are incompatible. */
	readonly kind:
		| 'notRunning'
		| 'noAnswer'
		| 'otherCertificate'
		| 'notEncrypted'
		| 'otherSecret'
		| 'denied'
		| 'other';
	/** A phrase that follows the replica's name or address. */
	readonly reason: string;
};

/** The failure of a connection to a port on which nothing listens. */
export const notRunning: ConnectionFailure = {kind: 'notRunning', reason: 'is not running'};
