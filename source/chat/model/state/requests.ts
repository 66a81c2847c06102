import type {CommandFunctions, Slot} from '../../../consensus/index.ts';
import type {ClientRequest, MessageRequest, Request} from './types.ts';

/**
 * Caches the deduplication key of each client's latest message. The leader looks it up three times, and V8
 * would have to hash a newly built string each time.
 */
const latestKeys = new Map<
	string,
	{readonly session: Slot; readonly sequence: number; readonly key: string}
>();
const maxLatestKeys = 4096;

function keyOf(request: Request): string {
	if (request.type === 'raiseLogVersion') return `version ${request.version}`;
	if (request.type === 'fillSlot') return `slot ${request.slot}`;
	// Key by nonce, so that a retry of an earlier request cannot suppress the client's next one.
	if (request.type !== 'message') return `${request.client}/${request.nonce}`;
	const {client, session, sequence} = request;
	// A copy that lacks the original has no effect, and must not suppress the retry that carries it.
	if (request.original !== undefined) return `${client}/${session}/${sequence}/original`;
	const latest = latestKeys.get(client);
	if (latest?.session === session && latest.sequence === sequence) return latest.key;
	if (latestKeys.size >= maxLatestKeys) latestKeys.clear();
	const key = `${client}/${session}/${sequence}`;
	latestKeys.set(client, {session, sequence, key});
	return key;
}

/** The functions with which the consensus core identifies and measures requests. */
export const requestFunctions: CommandFunctions<Request> = {
	keyOf,
	// The constants approximate the size of the bounded fields.
	sizeOf: request => (request.type === 'message' ? Buffer.byteLength(request.text) + 100 : 132),
};

/** Returns what identifies a request in results. Both numbers are 0 unless it is a message. */
export const resultIdOf = (request: ClientRequest | Request): Pick<MessageRequest, 'session' | 'sequence'> =>
	request.type === 'message' ? request : {session: 0, sequence: 0};
