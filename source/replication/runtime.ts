/**
 * The part of the replication library that runs a replica. It is not in `index.ts`, so that clients do not
 * load it.
 */

export {TransferSource} from './peers/transfer-source.ts';
export {replayAndCompare} from './replica/replay-check.ts';
export {startReplica} from './replica/start-replica.ts';
