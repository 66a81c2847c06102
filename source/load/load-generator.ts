import {Client} from '../chat/client/client.ts';
import {type LoadOptions, type LoadResult, RunningLoad} from './running-load.ts';

/** Sends a load over connections of its own to a cluster. */
export const startLoad = (options: LoadOptions): RunningLoad =>
	new RunningLoad(options, clientOptions => new Client(clientOptions));

/** The same, to its end. Never rejects. */
export const runLoad = (options: LoadOptions): Promise<LoadResult> => startLoad(options).ended;
