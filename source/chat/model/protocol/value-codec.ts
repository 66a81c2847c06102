import {type CommandCodec, createValueCodec} from '../../../replication/index.ts';
import {decodeRequest, encodeRequest} from '../state/request-codec.ts';
import type {Request} from '../state/types.ts';

/** The codec for requests in values; see `EncodedRequest`. */
const requestCodec: CommandCodec<Request> = {
	encode: request => (request.type === 'message' ? encodeRequest(request.client, request) : request),
	decode: decodeRequest,
	// The slot that sets a new log's first voters also raises its version.
	mayAccompanyVoterChange: requests => requests.every(({type}) => type === 'raiseLogVersion'),
};

export const chatValues = createValueCodec(requestCodec);

export const {encode: encodeValue, decode: decodeValue} = chatValues;
