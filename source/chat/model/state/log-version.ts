import type {LogVersion, Versioning} from '../../../replication/index.ts';
import type {Request} from './types.ts';

/** The version of an empty log. Its first slot raises it to the founding replica's version. */
export const firstLogVersion: LogVersion = {version: 0, slot: 0};

/**
 * The log and protocol version of this release. A release that adds to values or log lines, or applies them
 * differently, increments it and uses the new behavior only once `ReplicatedState.logVersion` has reached it.
 */
export const latestLogVersion = 21;

/** From this version on, claims of a name carry its `Name.spelling`, and renames are remembered. */
export const spellingLogVersion = 20;

/** From this version on, no change is executed twice, and a revocation detaches every key of the person. */
export const lastingChangesLogVersion = 21;

/** From this version on, a private message may name several people. */
export const groupsLogVersion = 21;

/** The oldest released version. It is never raised, because every log from this version on stays readable. */
export const oldestLogVersion = 19;

/** Creates the request with which a leader raises the log version. */
export const createVersionRequest = (version = latestLogVersion): Request => ({
	type: 'raiseLogVersion',
	version,
});

/** Creates the request in the first slot of a new or restored cluster; see `LoggedFounding`. */
export const createFoundingRequest = (founding: string): Request => ({
	type: 'raiseLogVersion',
	version: latestLogVersion,
	founding,
});

/** The leader raises the log version once all voters speak a newer protocol. */
export const chatVersioning: Versioning<Request> = {
	supportedVersion: latestLogVersion,
	waitsFor: 'voters',
	isProtocolVersion: true,
	createRequest: createVersionRequest,
	describeRaise: version =>
		`all voters speak protocol ${version}: the log now requires it, and older releases can no longer participate`,
};
