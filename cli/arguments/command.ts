import type {FlagName, Flags} from './flags.ts';

/** The headings under which `--help` lists the commands. */
type CommandGroup = 'Chat' | 'Demonstrate' | 'Inject faults' | 'Operate' | 'Members';

export type Command = {
	readonly group: CommandGroup;
	/** A phrase in lower case, short enough for one line of `--help`. */
	readonly description: string;
	/** The arguments after the name: `ID`, `[SLOT]`, `[SCENARIO…]`. Usage, checks and messages are made from it. */
	readonly arguments: string;
	/** Without the flags of every command. */
	readonly flags: readonly FlagName[];
	readonly needs?: {readonly [Name in FlagName]?: FlagName};
	readonly examples: ReadonlyArray<readonly [line: string, description: string]>;
	readonly notes?: readonly string[];
	/** Resolves with the exit code. Loads its code only when it is called, so that help stays fast. */
	run(args: readonly string[], flags: Flags): Promise<number>;
};

export type Argument = {readonly name: string; readonly isOptional: boolean; readonly isRepeated: boolean};
export const argumentsOf = (command: Command): readonly Argument[] =>
	command.arguments
		.split(' ')
		.filter(word => word !== '')
		.map(word => ({
			name: word.replace(/[[\]…]/g, ''),
			isOptional: word.startsWith('['),
			isRepeated: word.includes('…'),
		}));
