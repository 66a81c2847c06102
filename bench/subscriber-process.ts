import {Client} from '../dist/source/chat/client/client.js';
import {readConfig} from '../dist/source/chat/model/configuration/config.js';

/** Subscribes to the chat on a follower, as the TUI does. */
const client = new Client({cluster: readConfig(process.argv[2]!), via: 2, subscribeFrom: 'now'});
client.subscribeToLoads();
process.once('SIGTERM', () => {
	client.close();
	process.exit(0);
});
