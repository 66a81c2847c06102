import {type ParseArgsConfig, parseArgs} from 'node:util';
import {handleClosedOutput} from '../../cli/output.ts';
import {type ArgumentType, parseValue} from '../../source/chat/model/argument-types.ts';

/** A command-line flag. Without a `type` it is a boolean switch. */
type Flag = {
	readonly description: string;
	readonly valueName?: string;
	readonly type?: ArgumentType<unknown>;
};
type FlagValue<Given> = Given extends {readonly type: ArgumentType<infer Value>} ? Value : true;

export type Tool<Flags extends Readonly<Record<string, Flag>>> = {
	/** The name of the npm script that runs the tool. */
	readonly name: string;
	readonly description: string;
	/** The name of the tool's single positional argument, if it takes one. */
	readonly argument?: string;
	/** The value of that argument if it is omitted. Without a default, the argument is required. */
	readonly defaultArgument?: string;
	readonly flags: Flags;
};

/**
 * Parses the command line of a development tool. Prints the help for `--help`.
 * For bad input it prints one line and exits with code 2.
 */
export function parseCommandLine<const Flags extends Readonly<Record<string, Flag>>>(
	tool: Tool<Flags>,
): {readonly [Name in keyof Flags]: FlagValue<Flags[Name]> | undefined} & {readonly argument: string} {
	handleClosedOutput(process.exit);
	const {name, argument, flags} = tool;
	try {
		const options: NonNullable<ParseArgsConfig['options']> = {help: {type: 'boolean', short: 'h'}};
		for (const [flag, {type}] of Object.entries(flags)) options[flag] = {type: type ? 'string' : 'boolean'};
		const {values, positionals} = parseArgs({options, allowPositionals: argument !== undefined});
		if (values.help) {
			process.stdout.write(helpOf(tool));
			process.exit(0);
		}

		const [given = tool.defaultArgument, ...extra] = positionals;
		if (argument !== undefined && (given === undefined || extra.length > 0))
			throw new Error(`expects one ${argument}`);
		const parsed = Object.entries(values).map(([flag, value]) => {
			const type = flags[flag]?.type;
			return [flag, type ? parseValue(`--${flag}`, type, String(value)) : value];
		});
		return {...Object.fromEntries(parsed), argument: given};
	} catch (error) {
		// Keep only the first sentence of a parseArgs error. The rest is advice about arguments that start with a
		// dash.
		return exitWithUsageError(name, (error as Error).message.split(/\. |\n/)[0]!);
	}
}

export function exitWithUsageError(tool: string, reason: string): never {
	process.stderr.write(`${tool}: ${reason}; see --help\n`);
	process.exit(2);
}

function helpOf({name, description, argument, flags}: Tool<Readonly<Record<string, Flag>>>): string {
	const rows = Object.entries(flags).map(
		([flag, {valueName = '', description: text}]) => `  ${`--${flag} ${valueName}`.padEnd(16)}${text}\n`,
	);
	return `${description}\n\n  npm run ${name} -- ${argument ?? '[FLAGS]'}\n\n${rows.join('')}`;
}
