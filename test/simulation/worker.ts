import {parentPort} from 'node:worker_threads';
import {type RunConfig, simulate} from './run.ts';

/** Worker thread of a campaign: receives the configuration of a run and returns its report. */
parentPort?.on('message', async (config: RunConfig) => parentPort?.postMessage(await simulate(config)));
