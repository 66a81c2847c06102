import {isCount} from '../../common/checks.ts';
import type {TransferCodec} from '../../replication/index.ts';
import {decodeList, isHash} from '../../replication/index.ts';
import {decodeRedactedSlot} from '../state/redaction.ts';
import {requestFunctions} from '../state/requests.ts';
import type {LogTransfer} from './messages.ts';
import {chatValues} from './value-codec.ts';

function encodeTransfer(message: LogTransfer): readonly unknown[] {
	if (message.type === 'logBytesRequest') return [message.type, message.fromByte];
	const {type, fromByte, data, hash, logBytes, redacted} = message;
	return redacted ? [type, fromByte, data, hash, logBytes, redacted] : [type, fromByte, data, hash, logBytes];
}

function decodeTransfer(row: readonly unknown[]): LogTransfer | undefined {
	const [type, fromByte, data, hash, logBytes, redactedRows] = row;
	if (!isCount(fromByte)) return undefined;
	if (type === 'logBytesRequest') return row.length === 2 ? {type, fromByte} : undefined;
	if (type !== 'logBytes' || typeof data !== 'string' || !isCount(logBytes)) return undefined;
	if (hash !== null && !isHash(hash)) return undefined;
	if (row.length === 5) return {type, fromByte, data, hash, logBytes};
	const redacted = row.length === 6 ? decodeList(redactedRows, decodeRedactedSlot) : undefined;
	return redacted?.length ? {type, fromByte, data, hash, logBytes, redacted} : undefined;
}

const transfers: TransferCodec<LogTransfer> = {
	encode: encodeTransfer,
	decode: decodeTransfer,
	lengthOf: message => (message.type === 'logBytes' ? message.data.length : 0),
};

/** The encoding of everything that the replicas of the chat send each other. */
export const chatCodecs = {commands: requestFunctions, values: chatValues, transfers};
