import {chatNamed, chooseConfig, joinedChats} from '../../source/chat/device/config-path.ts';
import {type ArgumentType, oneOf, parseValue, path} from '../../source/chat/model/argument-types.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {argumentsOf, type Command, describeFlag, flagsOf} from '../arguments/command.ts';
import {type FlagName, flagsBySpelling, flagTable, spellingOf} from '../arguments/flags.ts';
import {printLines} from '../output.ts';

type CommandTable = Readonly<Record<string, Command>>;

/** The completions for a word. `'files'` tells the shell to complete file names itself. */
type Candidates = 'files' | ReadonlyArray<readonly [word: string, description: string]>;

/**
 * `paxos-chat completion SHELL`: prints the completion script for a shell. The script calls this command
 * again with the words up to the cursor, and gets one line per candidate: the word, a tab and a description.
 */
export async function completion(
	[shell = '', ...words]: readonly string[],
	commands: CommandTable,
): Promise<void> {
	const script = scripts[parseValue('SHELL', shellName, shell)];
	if (words.length === 0) return printLines(script.trimEnd().split('\n'));
	const candidates = await candidatesFor(words, commands);
	printLines(candidates === 'files' ? ['<files>'] : candidates.map(line => line.join('\t')));
}

/** Returns the completions for the last word, which may be empty. */
export async function candidatesFor(words: readonly string[], commands: CommandTable): Promise<Candidates> {
	// bash splits `--color=never` into three words.
	const parts = words.flatMap((word, index) => (word === '=' && index < words.length - 1 ? [] : [word]));
	const last = parts.pop()!.replace(/^=$/, '');
	const [, flagPart = '', value = last] = /^(--[\w-]+=)(.*)$/.exec(last) ?? [];
	const {args, given, open} = readWords(parts);
	const flag = flagPart === '' ? open : flagsBySpelling.get(flagPart.slice(0, -1));
	const all = await (flag === undefined
		? candidatesForArgument(args, given, value, commands)
		: valuesOf(flagTable[flag], given));
	if (all === 'files') return all;
	return all.flatMap(([word, description]) =>
		word.startsWith(value) ? [[`${flagPart}${word}`, description] as const] : [],
	);
}

type GivenFlags = ReadonlyMap<FlagName, string>;

/** Separates arguments from flags. `open` is a trailing flag that still needs its value. */
function readWords(words: readonly string[]) {
	const args: string[] = [];
	const given = new Map<FlagName, string>();
	let open: FlagName | undefined;
	for (const word of words) {
		const [spelling = '', value] = word.split(/=(.*)/s, 2);
		const flag = flagsBySpelling.get(spelling);
		if (open !== undefined) {
			given.set(open, word);
			open = undefined;
		} else if (flag === undefined) args.push(word);
		else if (value === undefined && flagTable[flag].type !== 'switch') open = flag;
		else given.set(flag, value ?? '');
	}

	return {args, given: given as GivenFlags, open};
}

async function candidatesForArgument(
	[name, ...args]: readonly string[],
	given: GivenFlags,
	word: string,
	commands: CommandTable,
): Promise<Candidates> {
	const command = commands[name ?? 'chat'];
	if (command === undefined) return [];
	if (word.startsWith('-'))
		return flagsOf(command)
			.filter(flag => !given.has(flag) || flagTable[flag].type === 'repeated')
			.map(flag => [spellingOf(flag), describeFlag(command, flag)]);
	if (name === undefined)
		return Object.entries(commands).map(([name, {description}]) => [name, description] as const);
	const expected = argumentsOf(command);
	const argument = expected[args.length] ?? expected.findLast(({isRepeated}) => isRepeated);
	switch (argument?.name) {
		case 'ID':
			return replicaIds(given);
		case 'SCENARIO': {
			const {scenarios} = await import('../../source/demo/index.ts');
			return scenarios.map(({name, description}) => [name, description]);
		}
		case 'CHAT':
			return valuesOf(flagTable.chat, given);
		case 'SHELL':
			return shellName.choices.map(shell => [shell, '']);
		case 'FILE':
		case 'DIRECTORY':
		case 'SOURCE':
			return 'files';
		default:
			return [];
	}
}

function valuesOf(flag: (typeof flagTable)[FlagName], given: GivenFlags): Candidates {
	if (flag.type === 'switch') return [];
	if (flag.valueType === path) return 'files';
	if (flag === flagTable.chat) return joinedChats().map(({name}) => [name, '']);
	if (flag.valueName === 'ID') return replicaIds(given);
	const {choices = []}: ArgumentType<unknown> = flag.valueType;
	return choices.map(choice => [choice, '']);
}

/**
 * Lists the selected cluster's replica ids, or nothing if its file is unreadable: completion must not print
 * errors.
 */
function replicaIds(given: GivenFlags): Candidates {
	const config = given.has('chat') ? chatNamed(given.get('chat')!).config : given.get('config');
	const replicas = attempt(() => readConfig(config ?? chooseConfig().config).replicas) ?? [];
	return replicas.map(({id, host, port}) => [String(id), `${host}:${port}`]);
}

const scripts = {
	bash: `_paxos_chat() {
	local IFS=$'\\n' word=\${COMP_WORDS[COMP_CWORD]}
	COMPREPLY=($("\${COMP_WORDS[0]}" completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2> /dev/null))
	if [[ \${COMPREPLY[0]} == '<files>' ]]; then
		compopt -o filenames
		COMPREPLY=($(compgen -f -- "\${word#=}"))
	else
		COMPREPLY=("\${COMPREPLY[@]%%$'\\t'*}")
	fi
}
complete -F _paxos_chat paxos-chat
`,
	zsh: `_paxos_chat() {
	local -a candidates
	candidates=("\${(@f)$("\${(Q)words[1]}" completion zsh -- "\${(@Q)words[2,CURRENT]}" 2> /dev/null)}")
	if [[ $candidates[1] == '<files>' ]]; then
		compset -P '--*='
		_files
	elif [[ -n $candidates[1] ]]; then
		candidates=("\${(@)candidates//:/\\\\:}")
		candidates=("\${(@)candidates/$'\\t'/:}")
		_describe paxos-chat candidates
	fi
}
compdef _paxos_chat paxos-chat
`,
	fish: `function __paxos_chat
	set -l words (commandline -opc) (commandline -ct)
	set -l candidates ($words[1] completion fish -- $words[2..] 2> /dev/null)
	if test "$candidates[1]" = '<files>'
		set -l flag (string match -r -- '^--[^=]*=' $words[-1])
		printf '%s\\n' "$flag"(__fish_complete_path (string replace -- "$flag" '' $words[-1]))
	else
		printf '%s\\n' $candidates
	end
end
complete -c paxos-chat -f -a '(__paxos_chat)'
`,
};
const shellName = oneOf('bash', 'zsh', 'fish');
