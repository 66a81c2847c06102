import {toError} from '../chat/server/server-errors.ts';
import {StorageLostError} from '../common/errors.ts';
import type {Slot} from '../consensus/index.ts';
import type {HandshakeError} from '../replication/peers/handshake.ts';

/** With advice for programs, where that of the chat names its commands. */
export function toNodeError(error: unknown): Error {
	if (!(error instanceof StorageLostError)) return toError(error);
	return new Error(
		`${error.problem}: this node does not vote, and the others go on without it; restore its files, or start it with an empty directory and \`join\``,
		{cause: error},
	);
}

export const diverged = (slot: Slot, others: number): Error =>
	new Error(
		`this node has come to other results than ${others} others up to slot ${slot}: \`apply\` depends on something besides the commands and the state, or the directory is damaged; this node stops, and the others go on without it`,
	);

const problems: Partial<Record<HandshakeError['kind'], string>> = {
	secret: 'belongs to another cluster',
	proof: 'has another `secret`',
	certificate: 'shows no valid certificate: check `tls` on both nodes, and their clocks',
	rules: 'is no node of this kind',
	id: 'has started with an empty directory, and joins again',
	process: 'is not the one that answers at its address: two processes run with copies of one directory',
	storage: 'runs with an older copy of its directory, and is refused: start it with an empty one and `join`',
};

/** Why two nodes do not talk to each other. */
export const describeHandshakeError = ({
	peer,
	kind,
	text,
}: HandshakeError & {readonly peer: string}): string => `${peer} ${problems[kind] ?? text}`;
