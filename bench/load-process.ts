import {resolve} from 'node:path';
import {pathToFileURL} from 'node:url';
import {messageBytes, serveRuns} from './timed-run.ts';

/** Generates load with the built client of a checkout. The arguments are that checkout and a cluster.json. */
const [, , checkout, configPath] = process.argv;
const importFromCheckout = (path: string) => import(pathToFileURL(resolve(checkout!, path)).href);
const {readConfig}: typeof import('../source/chat/index.ts') =
	await importFromCheckout('dist/source/chat/index.js');
const {startLoad}: typeof import('../source/load/load-generator.ts') = await importFromCheckout(
	'dist/source/load/load-generator.js',
);
const {readCredentials}: typeof import('./credentials.ts') = await importFromCheckout('bench/credentials.ts');

const cluster = readConfig(configPath!);
const credentials = await readCredentials(configPath!);
let view = 0;

serveRuns((load, onAcknowledged) => {
	const running = startLoad({
		...load,
		cluster,
		credentials,
		via: view % cluster.replicas.length,
		messages: Number.POSITIVE_INFINITY,
		messageBytes,
		nick: 'bench',
		timeoutMs: 30_000,
		onOperation({client, start, end}) {
			if (end !== null) onAcknowledged(client, end - start);
		},
	});
	// A failure ends this process, even if the load is never stopped.
	const ended = running.ended.then(({reason, report, firstError, description}) => {
		if (reason !== 'aborted' || report.failed > 0)
			throw new Error(`the load failed: ${firstError ?? description}`);
		return report;
	});
	return async () => {
		view = running.getMetrics().progress?.view ?? view;
		running.stop();
		return {view, viewChanges: (await ended).viewChanges};
	};
});
