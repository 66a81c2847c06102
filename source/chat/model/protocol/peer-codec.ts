import {isCount} from '../../../common/checks.ts';
import {decodeList, isHash, type TransferCodec} from '../../../replication/index.ts';
import {decodeRedactedSlot} from '../state/redaction.ts';
import {requestFunctions} from '../state/requests.ts';
import type {LogTransfer} from './messages.ts';
import {chatValues} from './value-codec.ts';

function encodeTransfer(message: LogTransfer): readonly unknown[] {
	if (message.type === 'logBytesRequest') return [message.type, message.fromByte];
	const {type, fromByte, data, hash, logBytes, restoredAt, redacted} = message;
	const row = [type, fromByte, data, hash, logBytes, restoredAt];
	return redacted ? [...row, redacted] : row;
}

function decodeTransfer(row: readonly unknown[]): LogTransfer | undefined {
	const [type, fromByte, data, hash, logBytes, restoredAt, redactedRows] = row;
	if (!isCount(fromByte)) return undefined;
	if (type === 'logBytesRequest') return row.length === 2 ? {type, fromByte} : undefined;
	if (type !== 'logBytes' || typeof data !== 'string' || !isCount(logBytes)) return undefined;
	if ((hash !== null && !isHash(hash)) || !isCount(restoredAt)) return undefined;
	const part = {type, fromByte, data, hash, logBytes, restoredAt} as const;
	if (row.length === 6) return part;
	const redacted = row.length === 7 ? decodeList(redactedRows, decodeRedactedSlot) : undefined;
	return redacted?.length ? {...part, redacted} : undefined;
}

const transfers: TransferCodec<LogTransfer> = {
	encode: encodeTransfer,
	decode: decodeTransfer,
	lengthOf: message => (message.type === 'logBytes' ? message.data.length : 0),
};

/** The codecs for all messages between the chat's replicas. */
export const chatCodecs = {commands: requestFunctions, values: chatValues, transfers};
