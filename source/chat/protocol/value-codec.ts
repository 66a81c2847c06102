import {createValueCodec} from '../../replication/wire/value-codec.ts';
import {decodeRequest, encodeRequest} from '../state/requests.ts';
import type {Request} from '../state/types.ts';

/** Values of the chat. A request is a row: `["client",session,sequence,"nick","text"]`, perhaps with details. */
export const chatValues = createValueCodec<Request>({
	encode: request => encodeRequest(request.client, request),
	decode(row) {
		if (!Array.isArray(row)) return undefined;
		const [client] = row as unknown[];
		return decodeRequest(typeof client === 'string' ? client : undefined, row);
	},
	// A new log begins with its version.
	mayStandWithVoters: requests => requests.every(({logVersion}) => logVersion !== undefined),
});

export const {encode: encodeValue, decode: decodeValue} = chatValues;
