import {expect, test} from '@jest/globals';
import {type Command, describeFlag, flagsOf} from '../../../cli/arguments/command.ts';
import {type CommandName, commands} from '../../../cli/arguments/command-table.ts';
import {flagsBySpelling, flagTable} from '../../../cli/arguments/flags.ts';
import {helpOf} from '../../../cli/arguments/help.ts';

test('the help of web says that a personal link does not expire by default', () => {
	expect(helpOf('web').replaceAll(/\s+/g, ' ')).toMatch(/--expires DAYS [^-]*never[^-]*personal chat/);
});

test('the notes of enroll have no break within a sentence', () => {
	expect(helpOf('enroll')).not.toMatch(/nothing:\n/);
});

test('every command with --force says what it does there', () => {
	const helps = (Object.keys(commands) as CommandName[]).map(name => helpOf(name).replaceAll(/\s+/g, ' '));
	expect(helps.filter(help => help.includes(`--force ${flagTable.force.description}`))).toEqual([]);
	expect(helpOf('send')).toMatch(/--force +send the private message "!new"/);
});

test.each(Object.entries<Command>(commands))(
	'the flags of %s refer to no flag that it lacks',
	(_, command) => {
		const own = flagsOf(command);
		const mentioned = own.flatMap(flag => describeFlag(command, flag).match(/--[a-z-]+/g) ?? []);
		expect(mentioned.filter(spelling => !own.includes(flagsBySpelling.get(spelling)!))).toEqual([]);
	},
);
