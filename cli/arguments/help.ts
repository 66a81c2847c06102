import {exitCodeTable} from '../../source/common/exit-codes.ts';
import {type Command, describeFlag, globalFlagsOf} from './command.ts';
import {type CommandName, commands} from './command-table.ts';
import {type FlagName, flagTable, flagVariables, spellingOf} from './flags.ts';

/** Formats the top-level help, one line per command. It must fit in 60 lines; details belong in `helpOf`. */
export function mainHelp(): string {
	const names = Object.keys(commands) as CommandName[];
	const rows = twoColumns(names.map(name => [usageOf(name), commands[name].description]));
	const groups = Map.groupBy(rows, (_, index) => commands[names[index]!].group);
	return joinSections([
		['paxos-chat: a replicated chat on Multi-Paxos, with a cluster monitor'],
		['Usage: paxos-chat [COMMAND] [FLAGS]', ...twoColumns(featuredExamples)],
		...Array.from(groups, ([group, lines]) => [group, ...lines]),
		[`2f+1 replicas survive f failures. To choose f, ${howToSetF}.`],
		['`paxos-chat COMMAND --help` shows flags and examples; `chat --help`, exit codes.'],
	]);
}

export function helpOf(name: CommandName): string {
	const command: Command = commands[name];
	return joinSections([
		[`paxos-chat ${usageOf(name)}: ${command.description}`],
		['Examples', ...twoColumns(command.examples)],
		command.flags.length === 0 ? [] : ['Flags', ...flagRows(command, command.flags)],
		['Global flags', ...flagRows(command, globalFlagsOf(command))],
		// Join notes that are split mid-sentence.
		(command.notes ?? [])
			.join('\n')
			.replace(/([^.:])\n(?! )/g, '$1 ')
			.split('\n'),
		name === 'chat' ? ['Exit codes', ...twoColumns(exitCodeRows)] : [],
	]);
}

/** A sentence fragment that explains how to choose f, shared by the help and the error for `-f`. */
export const howToSetF =
	'set "f" and list the replicas in cluster.json, or start a new local cluster with --replicas N (5 for f = 2)';

const featuredExamples = [
	['paxos-chat --nick alice', 'chat; starts local replicas if needed'],
	['paxos-chat --batch 10000 --clients 8', 'send load, then compare the logs'],
] as const;
const exitCodeRows = Object.values(exitCodeTable).map(([code, meaning]) => [String(code), meaning] as const);

const usageOf = (name: CommandName): string => `${name} ${commands[name].arguments}`.trimEnd();

const flagRows = (command: Command, names: readonly FlagName[]): readonly string[] =>
	twoColumns(
		names.map(name => {
			const flag = flagTable[name];
			const spelling = name === 'help' ? '-h, --help' : spellingOf(name);
			const variable = flagVariables[name] ? `; also $${flagVariables[name]}` : '';
			return [
				'valueName' in flag ? `${spelling} ${flag.valueName}` : spelling,
				describeFlag(command, name) + variable,
			];
		}),
	);

/** Formats two indented columns. If a left cell is too wide, its right cell moves to the next line. */
function twoColumns(rows: ReadonlyArray<readonly [left: string, right: string]>): readonly string[] {
	const width = Math.max(...rows.map(([left]) => left.length).filter(length => length <= maxLeftWidth));
	return rows.flatMap(([left, right]) =>
		left.length > width
			? [`  ${left}`, `  ${''.padEnd(width)}  ${right}`]
			: [`  ${left.padEnd(width)}  ${right}`],
	);
}
const maxLeftWidth = 40;

const joinSections = (sections: ReadonlyArray<readonly string[]>): string =>
	sections
		.filter(lines => lines.length > 0)
		.map(lines => `${lines.map(wrapLine).join('\n')}\n`)
		.join('\n');

/** Wraps a line at 80 characters, aligning continuation lines with its last column. */
function wrapLine(line: string): string {
	const [indent = ''] = /^(?:.* {2})?/.exec(line)!;
	const rows = line.slice(indent.length).match(new RegExp(`\\S.{0,${79 - indent.length}}(?= |$)`, 'g')) ?? [];
	return indent + rows.join(`\n${''.padEnd(indent.length)}`);
}
