import {wholeNumber} from '../../source/screen/slash-commands/arguments.ts';
import type {LineContext, LineResult} from '../../source/screen/slash-commands/command.ts';
import {
	commandOf,
	isIndentedCommand,
	nameOf,
	parseInput,
	refusalOfRole,
	slashNames,
} from '../../source/screen/slash-commands.ts';

/** /history is not in the table of commands, because the TUI, which scrolls instead, would then offer it. */
const historyHelp = '/history <count>: print your last private messages';

/** Whether a word is `/history` or an abbreviation of it. `/h` stands for `/help`. */
const isHistory = (word: string): boolean => word.length > 2 && '/history'.startsWith(word.toLowerCase());

function runHistory(argument: string): LineResult {
	const {expected, parse} = wholeNumber();
	const history = parse(argument);
	return history === undefined
		? {lines: [`/history <count>: count must be ${expected}, as in /history 50`]}
		: {history};
}

/** Interprets a line typed in line mode as either a message or a slash command that works without the TUI. */
export function runLine(
	line: string,
	replicaCount: number,
	context: Omit<LineContext, 'numbers' | 'texts'>,
): LineResult {
	if (isIndentedCommand(line))
		return {lines: ['not sent: a command starts without a blank, and // begins a message with a slash']};
	const [word = '', ...rest] = line.trimEnd().split(/\s+/);
	if (isHistory(word)) return runHistory(rest.join(' '));
	const offered = slashNames.filter(name => commandOf(name).runInLineMode);
	const parsed = parseInput(line, replicaCount, offered);
	if (parsed.type === 'text') return {message: {text: parsed.text}};
	if (parsed.type === 'wrong') return {lines: [parsed.reason]};
	const {name, values} = parsed;
	const topic = name === 'help' ? values.texts.command : undefined;
	if (topic && isHistory(topic.replace(/^\/?/, '/'))) return {lines: [historyHelp]};
	const refusal = refusalOfRole(name, context);
	if (refusal !== null) return {lines: [refusal]};
	const result = commandOf(name).runInLineMode?.({...context, ...values}) ?? {
		lines: [`/${name} is only available in the TUI; /help lists the line mode commands`],
	};
	const isCommandList = name === 'help' && nameOf(topic) === undefined;
	return isCommandList ? {lines: result.lines!.toSpliced(-1, 0, historyHelp)} : result;
}
