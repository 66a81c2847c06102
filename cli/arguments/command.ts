import {type FlagName, type Flags, flagTable, locationFlags} from './flags.ts';

/** The headings under which `--help` lists the commands. */
type CommandGroup = 'Chat' | 'Demonstrate' | 'Inject faults' | 'Operate' | 'Members';

export type Command = {
	readonly group: CommandGroup;
	/** A lowercase phrase, short enough for one line of `--help`. */
	readonly description: string;
	/** The positional arguments, such as `ID`, `[SLOT]` or `[SCENARIO…]`. Drives usage text and validation. */
	readonly arguments: string;
	/** The command's own flags, not including the global ones. */
	readonly flags: readonly FlagName[];
	/** This command's own description of a flag, where the one in `flagTable` is too general. */
	readonly flagDescriptions?: {readonly [Name in FlagName]?: string};
	/** The command uses none of the user's clusters, so it refuses the flags that select one. */
	readonly isStandalone?: true;
	/** The arguments end in free text, which a shell or the parser may take for something else. */
	readonly takesText?: true;
	/** The command handles much data, or runs for long, so it gets a smaller heap than V8's default. */
	readonly limitsHeap?: true;
	readonly needs?: {readonly [Name in FlagName]?: FlagName};
	readonly examples: ReadonlyArray<readonly [line: string, description: string]>;
	readonly notes?: readonly string[];
	/**
	 * Resolves with the exit code, or with nothing for success. Imports the code lazily, to keep `--help` fast.
	 */
	run(args: readonly string[], flags: Flags): Promise<number> | Promise<void>;
};

/** Returns the flags that a command accepts in addition to its own. */
export const globalFlagsOf = ({isStandalone}: Command): readonly FlagName[] => [
	...(isStandalone ? [] : locationFlags),
	'help',
	'version',
];

export const flagsOf = (command: Command): readonly FlagName[] => [
	...command.flags,
	...globalFlagsOf(command),
];

export const describeFlag = (command: Command, name: FlagName): string =>
	command.flagDescriptions?.[name] ?? flagTable[name].description;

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
