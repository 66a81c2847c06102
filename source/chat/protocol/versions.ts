import {negotiateVersions} from '../../replication/index.ts';
import {oldestLogVersion} from '../state/log-version.ts';
import {protocolVersion} from './events.ts';

/** Version negotiation between the clients and replicas of the chat. */
export const {chooseVersion, isSupported, describeMismatch} = negotiateVersions(
	protocolVersion,
	oldestLogVersion,
);
