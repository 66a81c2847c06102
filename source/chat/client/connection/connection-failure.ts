import type {Denial} from '../../model/state/types.ts';

/** Why a connection has failed or ended. Programs decide by `kind`, and `reason` is for people. */
export type ConnectionFailure = {
	/** `denied` means that the user has no read access, and `slowLookup` that DNS may still answer. */
	readonly kind:
		| 'notRunning'
		| 'noAnswer'
		| 'slowLookup'
		| 'otherCertificate'
		| 'notEncrypted'
		| 'otherSecret'
		| 'otherAccount'
		| 'otherVersion'
		| 'denied'
		| 'other';
	/** A phrase that follows the replica's name or address. */
	readonly reason: string;
	/** Why the user has no read access, if `kind` is `denied`. */
	readonly denial?: Denial;
};

/** Whether the replica is running, but will refuse every attempt of this user or this program. */
export const isRefusal = ({kind}: ConnectionFailure): boolean =>
	kind === 'denied' || kind === 'otherAccount' || kind === 'otherVersion';

/** The failure of a connection to a port on which nothing listens. */
export const notRunning: ConnectionFailure = {kind: 'notRunning', reason: 'is not running'};
