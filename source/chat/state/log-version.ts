import type {Slot} from '../../consensus/index.ts';
import type {Request} from './types.ts';

/**
 * Part of the replicated state: who reads the log after this slot must speak this version of the protocol, or a later one.
 *
 * The leader raises it when all voters speak a later one, and never before. So until then any replica can go back to the
 * release before, and afterwards the log may contain what that release does not know.
 */
export type LogVersion = {readonly version: number; readonly slot: Slot};

/** Logs did not name their version before it was raised for the first time. */
export const firstLogVersion: LogVersion = {version: 16, slot: 0};

/**
 * That of this release, for its protocol, too. Whatever is new in values and lines, or is applied in another way, has to wait
 * until `ReplicatedState.logVersion` has this version.
 *
 * 17: requests that raise the version, and those that remove texts.
 */
export const latestLogVersion = 17;
export const redactionLogVersion = 17;

/** The request by which a leader raises the version. */
export const createVersionRequest = (logVersion = latestLogVersion): Request => ({
	client: '',
	session: 0,
	sequence: 0,
	nick: '',
	text: '',
	logVersion,
});
