import {negotiateVersions} from '../../../replication/index.ts';
import {protocolVersion} from './events.ts';

/** The wire keeps one version of overlap, for rolling upgrades. Stored logs may be older; see `oldestLogVersion`. */
export const oldestProtocolVersion = protocolVersion - 1;

export const {chooseVersion, isSupported, describeMismatch} = negotiateVersions(
	protocolVersion,
	oldestProtocolVersion,
);

// The code for a side below a named version is obsolete once `oldestProtocolVersion` reaches it. A test then fails.
/** From this protocol on, a replica and the programs of its account prove that to each other. */
export const accountProofVersion = 21;
/** From this protocol on, a client can ask for a linearizable read. */
export const confirmationVersion = 21;
