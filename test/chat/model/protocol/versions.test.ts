import {expect, test} from '@jest/globals';
import {listChangesVersion} from '../../../../source/chat/model/protocol/changes.ts';
import * as versions from '../../../../source/chat/model/protocol/versions.ts';
import {groupsLogVersion} from '../../../../source/chat/model/state/log-version.ts';

const {accountProofVersion, confirmationVersion, oldestProtocolVersion} = versions;

// For groups, this means the branches of the wire, and the separate files that a device keeps for them.
test.each(Object.entries({accountProofVersion, confirmationVersion, listChangesVersion, groupsLogVersion}))(
	'the code for protocols below %s is still needed; delete it once they are refused',
	(_, version) => expect(version).toBeGreaterThan(oldestProtocolVersion),
);
