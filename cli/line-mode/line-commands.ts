import type {LineContext, LineResult} from '../../source/screen/slash-commands/command.ts';
import {
	commandOf,
	isIndentedCommand,
	parseInput,
	refusalOfRole,
	slashNames,
} from '../../source/screen/slash-commands.ts';

/** Interprets a line typed in line mode as either a message or a slash command that works without the TUI. */
export function runLine(
	line: string,
	replicaCount: number,
	context: Omit<LineContext, 'numbers' | 'texts'>,
): LineResult {
	if (isIndentedCommand(line))
		return {lines: ['not sent: a command starts without a blank, and // begins a message with a slash']};
	const offered = slashNames.filter(name => commandOf(name).runInLineMode);
	const parsed = parseInput(line, replicaCount, offered);
	if (parsed.type === 'text') return {message: {text: parsed.text}};
	if (parsed.type === 'wrong') return {lines: [parsed.reason]};
	const {name, values} = parsed;
	const refusal = refusalOfRole(name, context);
	if (refusal !== null) return {lines: [refusal]};
	return (
		commandOf(name).runInLineMode?.({...context, ...values}) ?? {
			lines: [`/${name} is only available in the TUI; /help lists the line mode commands`],
		}
	);
}
