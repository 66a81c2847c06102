import type {ClientSnapshot} from '../../source/chat/client/client-store.ts';
import type {LineResult, LineState} from '../../source/screen/slash-commands/command.ts';
import {commandOf, isIndentedCommand, parseInput, slashNames} from '../../source/screen/slash-commands.ts';

/** Interprets a line typed in line mode as either a message or a slash command that works without the TUI. */
export function runLine(
	line: string,
	state: LineState,
	client: ClientSnapshot,
	replicaCount: number,
	statusText: string,
): LineResult {
	if (isIndentedCommand(line))
		return {lines: ['not sent: a command starts without a blank, and // begins a message with a slash']};
	const offered = slashNames.filter(name => commandOf(name).runInLineMode);
	const parsed = parseInput(line, replicaCount, offered);
	if (parsed.type === 'text') return {message: {text: parsed.text}};
	if (parsed.type === 'wrong') return {lines: [parsed.reason]};
	const {name, values} = parsed;
	return (
		commandOf(name).runInLineMode?.({state, client, ...values, statusText}) ?? {
			lines: [`/${name} is only available in the TUI; /help lists the line mode commands`],
		}
	);
}
