import {settingNames, settingOf} from '../../cli/tui/settings.ts';
import type {KeyScope} from '../../cli/tui/slash-commands/command.ts';
import {commandOf, exampleOf, slashNames, usageOf} from '../../cli/tui/slash-commands.ts';
import {formatKey} from '../../cli/tui/terminal/key-names.ts';
import {plainBindings} from '../../cli/tui/update/keys.ts';
import {overlayBindings} from '../../cli/tui/update/overlay-keys.ts';

const titles: Readonly<Record<KeyScope, string>> = {
	line: 'In the input line',
	popup: 'While completions are shown',
	panes: 'In the views without an input line',
	monitor: 'In the monitor',
	log: 'In the log',
	events: 'In the events',
	batch: 'While a load is shown',
	anywhere: 'Everywhere',
	dialog: 'In a question (letters never confirm)',
	menu: 'In the list of commands',
	search: 'While searching',
};
/** Where a key of a command acts, if not everywhere. */
const scopes: Readonly<Partial<Record<string, string>>> = {
	line: 'in the input line',
	panes: 'in other views',
	monitor: 'in the monitor',
	log: 'in the log',
};

/** The text of docs/keys.md, from the tables that the screen uses. Run as a program, this file prints it. */
export function keyReference(): string {
	const keys = Object.entries(titles).map(([scope, title]) => {
		const rows = [...plainBindings, ...overlayBindings].filter(each => each.scope === scope);
		const lines = rows.map(
			row => `| ${row.keys.map(key => inlineCode(formatKey(key))).join(' ')} | ${row.description} |`,
		);
		return lines.length === 0 ? '' : `### ${title}\n\n| keys | action |\n|---|---|\n${lines.join('\n')}\n`;
	});
	const commands = slashNames.map(name => {
		const {description, needsConfirmation, keys = {}, aliases = []} = commandOf(name);
		const shownKeys = Object.entries(keys).map(
			([scope, names]) =>
				`${names.map(key => inlineCode(formatKey(key))).join(' ')}${scope in scopes ? ` ${scopes[scope]}` : ''}`,
		);
		const also =
			aliases.length === 0 ? '' : `; also ${aliases.map(alias => inlineCode(`/${alias}`)).join(' ')}`;
		return `| ${inlineCode(usageOf(name))} | ${shownKeys.join(', ')} | ${description}${needsConfirmation ? ' (asks first)' : ''}${also} | ${inlineCode(exampleOf(name))} |`;
	});
	const settings = settingNames.map(name => {
		const {description, values} = settingOf(name);
		return `| ${inlineCode(name)} | ${description} | ${values.map(inlineCode).join(' ')} |`;
	});
	return [
		'# Commands and keys of the full screen\n',
		'**Where there is an input line, letters write. In the other views they act.** `Shift+Tab` goes from one view to the\n' +
			'next, and `Esc` back to the chat. `Ctrl+G` lists everything, and runs it.\n',
		'## Commands\n',
		'The beginning of a name is enough: Enter runs the first command that is offered. A `!` at the end, as in `/kill r1!`\n' +
			'or `/skip!`, skips the question, unless the service would stop. `//text` sends a text that begins with a slash.\n' +
			'The keys `R` and `H` always ask. Typed, `/heal` does not, and `/restart` only if it would kill a replica.\n',
		`| command | keys | description | example |\n|---|---|---|---|\n${commands.join('\n')}\n`,
		'## Settings\n',
		'`/set` lists all settings, `/set NAME VALUE` changes one. All but `mouse` are saved, and so is the choice of `/chat` or `/split`.\n',
		`| setting | description | values |\n|---|---|---|\n${settings.join('\n')}\n`,
		'## Keys that write, edit and move\n',
		...keys.filter(text => text !== ''),
	].join('\n');
}

const inlineCode = (text: string): string => `\`${text.replaceAll('|', '\\|')}\``;

if (import.meta.main) process.stdout.write(keyReference());
