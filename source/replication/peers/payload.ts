import {type CommandFunctions, type Message, sizeOfValue} from '../../consensus/index.ts';

/** Returns a key that a message shares with its retransmissions; undefined if it carries no commands. */
export function payloadKeyOf<Command>(
	message: Message<Command>,
	commands: CommandFunctions<Command>,
): string | undefined {
	switch (message.type) {
		case 'accept':
			return `accept ${message.view} ${message.slot}`;
		case 'promise':
			return `promise ${message.view} ${message.fromSlot}`;
		case 'logEntries':
			return `logEntries ${message.fromSlot}`;
		case 'request':
			return message.requests.length > 0 ? `request ${commands.keyOf(message.requests[0]!)}` : undefined;
		default:
			return undefined;
	}
}

/**
 * Returns the size of the commands in a message. Only the first value of a log page counts, because
 * `FlowControl` may cut off the rest.
 */
export function payloadBytesOf<Command>(
	message: Message<Command>,
	commands: CommandFunctions<Command>,
): number {
	switch (message.type) {
		case 'accept':
			return sizeOfValue(message.value, commands);
		case 'promise':
			return message.accepted.reduce((sum, {value}) => sum + sizeOfValue(value, commands), 0);
		case 'logEntries':
			return sizeOfValue(message.values[0]!, commands);
		case 'request':
			return message.requests.reduce((sum, command) => sum + commands.sizeOf(command), 0);
		default:
			return 0;
	}
}
