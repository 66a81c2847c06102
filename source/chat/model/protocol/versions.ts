import {negotiateVersions} from '../../../replication/index.ts';
import {protocolVersion} from './events.ts';

/** The wire keeps one version of overlap, for rolling upgrades. Stored logs may be older; see `oldestLogVersion`. */
export const oldestProtocolVersion = protocolVersion - 1;

/** Version negotiation between the clients and replicas of the chat. */
export const {chooseVersion, isSupported, describeMismatch} = negotiateVersions(
	protocolVersion,
	oldestProtocolVersion,
);
