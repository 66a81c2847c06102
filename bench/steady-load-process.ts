import {Client} from '../source/chat/client/client.ts';
import {readConfig} from '../source/chat/model/configuration/config.ts';
import {readCredentials} from './credentials.ts';

/**
 * Sends messages at a constant rate (open loop) until SIGTERM, then prints how
 * many per second were acknowledged.
 */
const [, , configPath, rate] = process.argv;
const sessions = 200;
const submitIntervalMs = 20;
const client = new Client({
	cluster: readConfig(configPath!),
	credentials: await readCredentials(configPath!),
});
const clientSessions = Array.from({length: sessions}, () => client.session('load'));
const messagesPerInterval = (Number(rate) * submitIntervalMs) / 1000;
const start = performance.now();
let acknowledged = 0;
let submitted = 0;
setInterval(() => {
	for (let count = 0; count < messagesPerInterval; count++, submitted++)
		clientSessions[submitted % sessions]!.submitUntracked(
			`message ${submitted} of the load, with some words in it`,
			({status}) => {
				if (status === 'ok') acknowledged++;
			},
		);
}, submitIntervalMs);
process.once('SIGTERM', () => {
	const seconds = (performance.now() - start) / 1000;
	process.stdout.write(`${acknowledged / seconds}\n`, () => process.exit(0));
});
