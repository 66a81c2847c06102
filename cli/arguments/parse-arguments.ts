import meow from 'meow';
import {UsageError, type UserError} from '../../source/common/errors.ts';
import {suggestion} from '../../source/common/text/suggestion.ts';
import {readBundledFile} from '../../source/program/installation.ts';
import {programName} from '../../source/program/program-name.ts';
import {argumentsOf, type Command, flagsOf} from './command.ts';
import {type CommandName, commands} from './command-table.ts';
import {
	type ChatUse,
	type FlagName,
	type Flags,
	type FlagTexts,
	flagNames,
	flagsBySpelling,
	flagTable,
	parseFlags,
	spellingOf,
} from './flags.ts';
import {howToSetF} from './help.ts';

/** A parsed command line. For `help`, a null `command` selects the top-level help. */
export type ParsedCommand =
	| {readonly type: 'help'; readonly command: CommandName | null}
	| {readonly type: 'version'; readonly version: string}
	| {
			readonly type: 'run';
			readonly name: CommandName;
			readonly args: readonly string[];
			readonly flags: Flags;
	  };

/** Parses the words after the script's path. Throws a one-line UsageError if they are invalid. */
export function parseArguments(words: readonly string[]): ParsedCommand {
	const argv = withProgramApart(words);
	checkSpelling(argv);
	const pkg = JSON.parse(readBundledFile('package.json'));
	// Reading `pkg` from the result would make meow validate and normalize all of it.
	const {input, flags} = meow({
		importMeta: import.meta,
		pkg,
		argv: withoutSwitchValues(argv),
		flags: switches,
		booleanDefault: undefined,
		description: false,
		help: false,
		autoHelp: false,
		autoVersion: false,
	});
	const given = textsOf(flags);
	const isHelp = input[0] === 'help' || given.help !== undefined;
	const [word, ...args] = input[0] === 'help' ? input.slice(1) : input;
	// Check for an invitation first: the other usage errors would echo it.
	if (input.some(text => /^paxos-chat-\d+-/.test(text)))
		throw new UsageError(
			`an invitation is secret, and other users can see arguments: run ${programName} join, then paste it`,
		);
	if (word !== undefined && !isCommand(word)) throw unknown('command', word, Object.keys(commands));
	// Printing the help would exit with 0, as if the text had been sent.
	if (takesText(word) && args.length > 0 && (given.help ?? given.version))
		throw new UsageError(`${word}: --help and --version take no arguments; ${dashAdvice}`);
	if (takesText(word) && !isHelp) refuseFlagsInText(argv);
	if (isHelp) return {type: 'help', command: word ?? null};
	if (given.version !== undefined) return {type: 'version', version: String(pkg.version)};
	const name = word ?? 'chat';
	const command: Command = commands[name];
	checkFlags(name, command, given);
	checkArgumentCount(name, command, args);
	// After `--`, a dash is the text itself, as in `-- "$TEXT"`.
	const readsInput = command.takesText && args.length === 2 && args[1] === '-' && !argv.includes('--');
	return {
		type: 'run',
		name,
		args: readsInput ? args.slice(0, 1) : args,
		flags: parseFlags(given, chatUseOf(name, command)),
	};
}

function chatUseOf(name: CommandName, {isStandalone}: Command): ChatUse {
	if (name === 'join') return 'joins';
	// `stop` finds the replicas in DATA.
	return isStandalone || name === 'stop' ? 'ignores' : 'selects';
}

const isCommand = (word: string): word is CommandName => Object.hasOwn(commands, word);

const takesText = (word = ''): boolean => isCommand(word) && 'takesText' in commands[word];
const dashAdvice = 'put -- before a text with a word that starts with -';

/**
 * The boolean flags, which meow must know so that it does not take the next word as their value. Value flags
 * are left undeclared, because meow would otherwise hide a missing value and throw its own error for a
 * duplicate.
 */
const switches = Object.fromEntries(
	flagNames
		.filter(name => flagTable[name].type === 'switch')
		.map(name => [
			name,
			{type: 'boolean', isMultiple: true, ...(name === 'help' ? {shortFlag: 'h'} : {})} as const,
		]),
);

/**
 * meow would take the word `true` or `false` behind a switch for its value, so such a switch is given one of
 * its own.
 */
const withoutSwitchValues = (argv: readonly string[]): readonly string[] =>
	argv.map((word, index) => {
		const name = flagsBySpelling.get(word);
		const isSwitch =
			name !== undefined && flagTable[name].type === 'switch' && !argv.slice(0, index).includes('--');
		return isSwitch && /^(?:true|false)$/.test(argv[index + 1] ?? '') ? `${word}=true` : word;
	});

/**
 * Rejects unknown and misspelled flags. meow would either ignore them or print a multi-line error and exit,
 * and it also accepts camel case such as `--readOnly`.
 */
function checkSpelling(argv: readonly string[]): void {
	const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
	for (const word of argv.slice(0, end)) {
		// A negative number is a value, and `-` alone is an argument.
		if (!/^-(?!\.?\d)./.test(word)) continue;
		const [spelling = ''] = word.split('=', 1);
		const name = flagsBySpelling.get(spelling);
		if (name === undefined && takesText(argv[0]))
			throw unknown('flag', spelling, flagNames.map(spellingOf), dashAdvice);
		if (/^--?f\d*$/i.test(spelling)) throw new UsageError(`${spelling}: f is not a flag; ${howToSetF}`);
		if (name === undefined) throw unknown('flag', spelling, flagNames.map(spellingOf));
		if (flagTable[name].type === 'switch' && word !== spelling)
			throw new UsageError(`${spelling}: takes no value`);
	}
}

/** Returns the indexes of the words before any `--` that are neither a flag nor its value. */
function positionalsIn(argv: readonly string[]): readonly number[] {
	const takesValue = (word = '') => flagTable[flagsBySpelling.get(word) ?? 'help'].type !== 'switch';
	const isFlag = (word: string) => flagsBySpelling.has(word.split('=', 1)[0]!);
	const words = argv.slice(0, argv.includes('--') ? argv.indexOf('--') : undefined);
	return words.flatMap((word, index) => (isFlag(word) || takesValue(words[index - 1]) ? [] : index));
}

/** Puts `--` before the PROGRAM of `notify`, since all that follows is that program's. */
function withProgramApart(argv: readonly string[]): readonly string[] {
	const [command = -1, program = -1] = positionalsIn(argv);
	return argv[command] === 'notify' && /^[^-]/.test(argv[program] ?? '')
		? argv.toSpliced(program, 0, '--')
		: argv;
}

/**
 * Rejects a flag, or `--`, after the first word of TEXT: it may be a part of the text, which would lose it.
 */
function refuseFlagsInText(argv: readonly string[]): void {
	// TEXT follows the command and ROOM.
	const spellings = argv.slice(positionalsIn(argv)[2] ?? argv.length).map(word => word.split('=', 1)[0]!);
	const flag = spellings.find(spelling => spelling === '--' || flagsBySpelling.has(spelling));
	if (flag !== undefined)
		throw new UsageError(
			`${flag} is within TEXT: put flags before TEXT, or -- before a text with such words`,
		);
}

function unknown(
	kind: 'command' | 'flag',
	word: string,
	known: Iterable<string>,
	advice = `see ${programName} --help`,
): UserError {
	const quoted = JSON.stringify(word);
	const shown = kind === 'flag' ? quoted.slice(1, -1) : quoted;
	return new UsageError(`unknown ${kind} ${shown}${suggestion(word, known) || `; ${advice}`}`);
}

/** Collects each flag's raw values ('' if it has none). meow reports `--no-color` as `color: false`. */
function textsOf(parsed: Readonly<Record<string, unknown>>): FlagTexts {
	const entries = flagNames.map(name => {
		const positive = name.replace(/^no([A-Z])/, (_, letter: string) => letter.toLowerCase());
		const values = [parsed[positive] ?? []].flat().filter(value => (value === false) === (positive !== name));
		return [name, values.map(value => (typeof value === 'string' ? value : ''))] as const;
	});
	return Object.fromEntries(entries.filter(([, texts]) => texts.length > 0));
}

function checkFlags(name: CommandName, command: Command, given: FlagTexts): void {
	for (const flag of Object.keys(given) as FlagName[]) {
		if (!flagsOf(command).includes(flag))
			throw new UsageError(`${spellingOf(flag)}: not valid for ${name}; see ${programName} ${name} --help`);
		const other = command.needs?.[flag];
		if (other !== undefined && given[other] === undefined)
			throw new UsageError(`${spellingOf(flag)}: requires ${spellingOf(other)}`);
	}
}

function checkArgumentCount(name: CommandName, command: Command, args: readonly string[]): void {
	const expected = argumentsOf(command);
	const missing = expected.find(({isOptional}, index) => !isOptional && index >= args.length);
	const usage = `usage: paxos-chat ${name} ${command.arguments}`.trimEnd();
	const hint = command.takesText ? ' (a shell takes an unquoted # for a comment, so omit it)' : '';
	if (missing) throw new UsageError(`${name}: ${missing.name} is missing${hint}; ${usage}`);
	const surplus = expected.at(-1)?.isRepeated ? undefined : args[expected.length];
	if (surplus !== undefined)
		throw new UsageError(`${name}: unexpected argument ${JSON.stringify(surplus)}; ${usage}`);
}
