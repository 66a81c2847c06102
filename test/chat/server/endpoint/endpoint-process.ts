import {okOf} from '../../client/fake-replica.ts';
import {startEndpoint} from './fixtures.ts';

/**
 * The state reported by this child process, which runs an endpoint for tests that could crash it. It answers
 * all requests immediately and publishes messages when its parent asks.
 */
export type ProcessReport = {
	readonly port: number;
	readonly clients: number;
	/** Uncaught exceptions, rejections and warnings. */
	readonly uncaught: readonly string[];
	readonly memoryBytes: number;
	readonly connections: number;
};
export type Task = {readonly publish?: number; readonly text?: string; readonly collect?: boolean};

const uncaught: string[] = [];
for (const event of ['uncaughtException', 'unhandledRejection', 'warning'] as const)
	process.on(event, (error: unknown) => uncaught.push(`${event}: ${String(error)}`));

const {endpoint, httpServer, log, port} = await startEndpoint({
	id: 0,
	limits: {helloTimeoutMs: 1000, stallMs: 1500, sweepIntervalMs: 100},
	handlers: {
		submit(requests) {
			const results = requests.filter(request => request.type === 'message').map(request => okOf(request));
			setImmediate(() => endpoint.sendResults(results));
		},
		onError: error => uncaught.push(`failed: ${String(error)}`),
	},
});

process.on('message', ({publish = 0, text, collect}: Task) => {
	if (publish > 0) endpoint.publishMessages(log.write(publish, text));
	httpServer.getConnections((_error, connections) => {
		if (collect) gc?.();
		const {arrayBuffers, external, heapUsed} = process.memoryUsage();
		const memoryBytes = arrayBuffers + external + heapUsed;
		process.send!({
			port,
			clients: endpoint.clients,
			uncaught,
			memoryBytes,
			connections,
		} satisfies ProcessReport);
	});
});
process.on('disconnect', () => process.exit());
process.emit('message', {}, undefined);
