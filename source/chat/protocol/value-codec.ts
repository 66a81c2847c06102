import {type CommandCodec, createValueCodec} from '../../replication/wire/value-codec.ts';
import {decodeRequest, encodeRequest} from '../state/requests.ts';
import type {Request} from '../state/types.ts';

/** The codec for requests in values; see `EncodedRequest`. */
export const requestCodec: CommandCodec<Request> = {
	encode: request => (request.type === 'message' ? encodeRequest(request.client, request) : request),
	decode: decodeRequest,
	// A new log begins with its version.
	mayStandWithVoters: requests => requests.every(({type}) => type === 'raiseLogVersion'),
};

export const chatValues = createValueCodec(requestCodec);

export const {encode: encodeValue, decode: decodeValue} = chatValues;
