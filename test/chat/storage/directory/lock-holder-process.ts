/** Locks a replica directory, reports that, and runs until a test kills it. */
import {openReplicaDirectory} from '../../../../source/chat/storage/directory/replica-directory.ts';

await openReplicaDirectory({dataDirectory: process.argv[2] ?? '', id: 0});
console.log('locked');
setInterval(() => {}, 1000);
