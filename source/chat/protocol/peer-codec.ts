import {isCount} from '../../common/checks.ts';
import {createPacketCodec, decodeList, isHash, isSlot} from '../../replication/wire/packet-codec.ts';
import {decodeRedactedSlot} from '../state/redaction.ts';
import {requestFunctions} from '../state/requests.ts';
import type {LogMessage} from './messages.ts';
import {chatValues} from './value-codec.ts';

export type {Packet} from '../../replication/wire/packet-codec.ts';

/** How the replicas of the chat write their messages. */
export const chatPackets = createPacketCodec(chatValues, requestFunctions, {
	encode(message: LogMessage) {
		const {type} = message;
		switch (type) {
			case 'logBytesRequest':
				return [type, message.fromByte];
			case 'logBytes':
				return [
					...[type, message.fromByte, message.data, message.hash, message.logBytes],
					...(message.redacted ? [message.redacted] : []),
				];
			case 'logHash':
				return [type, message.slot, message.hash];
		}
	},
	decode(row): LogMessage | undefined {
		const [type, one, two, three, four, five] = row;
		switch (type) {
			case 'logBytesRequest':
				return row.length === 2 && isCount(one) ? {type, fromByte: one} : undefined;
			case 'logBytes': {
				if (!isCount(one) || typeof two !== 'string' || !isCount(four)) return undefined;
				if (three !== null && !isHash(three)) return undefined;
				const part = {type, fromByte: one, data: two, hash: three, logBytes: four} as const;
				if (row.length === 5) return part;
				const redacted = row.length === 6 ? decodeList(five, decodeRedactedSlot) : undefined;
				return redacted?.length ? {...part, redacted} : undefined;
			}
			case 'logHash':
				return row.length === 3 && isSlot(one) && isHash(two) ? {type, slot: one, hash: two} : undefined;
			default:
				return undefined;
		}
	},
	lengthOf: message => (message.type === 'logBytes' ? message.data.length : 0),
});

export const {encode: encodePacket, decode: decodePacket, split: splitIntoPackets} = chatPackets;
