import {restoreBackup} from '../../../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import {replicas} from '../../storage/log/sample-replica.ts';

/** `restore-process.ts SOURCE DATA`: restores a chat, verifies both, and prints the number of messages. */
const [source, dataDirectory] = process.argv.slice(2) as [string, string];
const cluster = {...defaults, open: true, replicas};
const {messages} = await restoreBackup({source, dataDirectory, cluster, log: () => {}});
const verified = [await verifyStorage(source), await verifyStorage(dataDirectory)];
process.stdout.write(`${messages} ${verified.every(({ok}) => ok) ? 'ok' : 'NOT ok'}`);
