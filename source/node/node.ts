import {createSystemEnvironment, defaultSettings} from '../replication/index.ts';
import {HttpJoinChannel} from './http-join-channel.ts';
import {openNode} from './open-node.ts';
import type {NodeOptions} from './options.ts';
import {checkOptions} from './options.ts';
import type {Node} from './types.ts';

/**
 * Starts a node of a replicated state machine. Resolves once the node has applied the log in its directory;
 * `submit` and `read` wait for it to catch up with the cluster. Rejects with a TypeError for invalid options,
 * and with an Error if the directory or the address cannot be used.
 */
export async function startNode<Command, Result, State>(
	options: NodeOptions<Command, Result, State>,
): Promise<Node<Command, Result>> {
	checkOptions(options);
	const {log = warn} = options;
	const joinChannel = new HttpJoinChannel(options);
	const environment = await createSystemEnvironment({httpServer: joinChannel.httpServer});
	const node = await openNode(
		options as NodeOptions<unknown, unknown, unknown>,
		{...environment, settings: defaultSettings, joinChannel},
		line => log(line),
	);
	return node as Node<Command, Result>;
}

const warn = (line: string): void => process.emitWarning(line, 'PaxosNode');
