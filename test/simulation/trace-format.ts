import {describeEvent} from '../../source/chat/model/protocol/event-text.ts';
import type {ChatPeerMessage} from '../../source/chat/model/protocol/messages.ts';
import type {ChatJournalEntry, ChatMessage, ChatValue} from '../../source/chat/model/state/types.ts';
import type {ProtocolEvent} from '../../source/consensus/index.ts';
import {fullViewName} from '../../source/consensus/index.ts';

export function describeMessage(message: ChatPeerMessage): string {
	switch (message.type) {
		case 'heartbeat': {
			const {view, deliveredSlot, isLeading, isSuspecting, skippedSlot} = message;
			const words = [
				isLeading ? ', leads' : '',
				isSuspecting ? ', suspects the leader' : '',
				skippedSlot > 0 ? `, skips slot ${skippedSlot}` : '',
			].join('');
			return `heartbeat view ${fullViewName(view)}, delivered ${deliveredSlot}${words}`;
		}
		case 'prepare':
			return `prepare view ${fullViewName(message.view)} from slot ${message.fromSlot}`;
		case 'promise': {
			const {view, fromSlot, untilSlot, accepted, unknownThrough} = message;
			const held =
				accepted.map(proposal => `slot ${proposal.slot} of view ${fullViewName(proposal.view)}`).join(', ') ||
				'nothing';
			const end = untilSlot === null ? '' : ` to before slot ${untilSlot}`;
			const unknown = unknownThrough === 0 ? '' : `, unknown through slot ${unknownThrough}`;
			return `promise view ${fullViewName(view)} from slot ${fromSlot}${end}: accepted ${held}${unknown}`;
		}
		case 'accept':
			return `accept view ${fullViewName(message.view)} slot ${message.slot}: ${describeValue(message.value)}`;
		case 'accepted':
			return `accepted view ${fullViewName(message.view)} slot ${message.slot}`;
		case 'request':
			return `request ${describeValue({at: 0, requests: message.requests})}`;
		case 'logRequest':
			return `log request from slot ${message.fromSlot}`;
		case 'logEntries':
			return `log entries from slot ${message.fromSlot}: ${message.values.map(describeValue).join('; ')}`;
		case 'compacted':
			return `compacted through slot ${message.compactedThrough}`;
		case 'logBytesRequest':
			return `log bytes request from byte ${message.fromByte}`;
		case 'logBytes':
			return `log bytes ${message.fromByte} to ${message.fromByte + message.data.length} of ${message.logBytes}`;
		case 'acceptedRequest':
		case 'acceptedSlot':
		case 'receipt':
		case 'ping':
		case 'pong':
			return message.type;
		case 'logHash':
			return `log hash after slot ${message.slot}: ${message.hash.slice(0, 8)}`;
	}
}

export function describeValue({requests, next}: ChatValue): string {
	if (next) {
		const voters = next.voters.map(({id, storageId}) => {
			const number = Number(storageId.slice(-4));
			return number > 0 && number < 1000 ? `r${id} (storage ${number})` : `r${id}`;
		});
		return `${voters.join(' ')} decide epoch ${next.epoch}`;
	}

	const words = requests.map(request => {
		if (request.type === 'message') return `${request.nick}: ${request.text}`;
		return request.type === 'openSession' ? `${request.nick} opens a session` : request.type;
	});
	return words.join(', ') || 'no-op';
}

export function describeEntry(entry: ChatJournalEntry): string {
	switch (entry.type) {
		case 'view':
			return `view ${fullViewName(entry.view)}`;
		case 'accepted':
			return `vote for slot ${entry.slot} in view ${fullViewName(entry.view)}`;
		case 'decided':
			return `slot ${entry.slot} decided`;
	}
}

export const describeChatMessages = (messages: readonly ChatMessage[]): string =>
	messages.map(({position, nick, text}) => `#${position} ${nick}: ${text}`).join(', ') || 'no message';

export const formatEvent = (event: ProtocolEvent): string =>
	`view ${fullViewName(event.view)}${'slot' in event ? `, slot ${event.slot}` : ''}: ${describeEvent(event)}`;
