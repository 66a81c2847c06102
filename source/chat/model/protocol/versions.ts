import {negotiateVersions} from '../../../replication/index.ts';
import {protocolVersion} from './events.ts';

/** The protocol of the previous release. Stored logs may be older; see `oldestLogVersion`. */
export const oldestProtocolVersion = 21;

export const {chooseVersion, isSupported, describeMismatch} = negotiateVersions(
	protocolVersion,
	oldestProtocolVersion,
);
