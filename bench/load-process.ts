import {readConfig} from '../dist/source/chat/config.js';
import {runLoad} from '../dist/source/load/load-generator.js';
import {readCredentials} from './credentials.ts';

/** Runs a load with the built client and prints its report. The argument is the load options as JSON. */
const {configPath, ...options} = JSON.parse(process.argv[2]!);
const {report} = await runLoad({
	cluster: readConfig(configPath),
	credentials: await readCredentials(configPath),
	messageBytes: 100,
	nick: 'bench',
	timeoutMs: 30_000,
	...options,
});
process.stdout.write(`${JSON.stringify(report)}\n`);
process.exit(0);
