import {negotiateVersions, type OldestVersion} from '../../replication/index.ts';
import {oldestLogVersion} from '../state/log-version.ts';
import {protocolVersion} from './events.ts';

/** The advice is also sent to the older program, so it does not depend on how this one was started. */
export const oldestVersion: OldestVersion = {
	version: oldestLogVersion,
	advice: 'update it; an older chat must be moved to a new cluster with the `restore` command',
};

/** Version negotiation between the clients and replicas of the chat. */
export const {chooseVersion, isSupported, describeMismatch} = negotiateVersions(
	protocolVersion,
	oldestVersion,
);
