import {Client} from '../chat/client/client.ts';
import {type LoadOptions, type LoadResult, RunningLoad} from './running-load.ts';

/** Starts generating load against a cluster, over dedicated connections. */
export const startLoad = (options: LoadOptions): RunningLoad =>
	new RunningLoad(options, clientOptions => new Client(clientOptions));

/** Runs a load to completion and resolves with its result. Never rejects. */
export const runLoad = (options: LoadOptions): Promise<LoadResult> => startLoad(options).ended;
