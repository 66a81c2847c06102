import {
	chatNamed,
	chooseConfig,
	defaultChat,
	joinedChats,
	setDefaultChat,
} from '../../source/chat/device/config-path.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {messageOf} from '../../source/common/errors.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {programName} from '../../source/program/program-name.ts';
import {noteOnNewDefault} from '../cluster/new-default.ts';
import {log, printLine, printLines} from '../output.ts';
import {formatTable} from '../table.ts';

/** `paxos-chat chats [NAME]`: lists the joined chats, after making NAME the default. */
export function chats([wanted]: readonly string[]): void {
	if (wanted !== undefined) setDefaultChat(wanted);
	const defaultName = findDefaultName();
	const rows = joinedChats().map(({name, config}) => {
		const cluster = attempt(() => readConfig(config));
		const nick = cluster ? (cluster.invitation?.nick ?? '-') : '(damaged)';
		return [name, nick, name === defaultName ? '(default)' : ''];
	});
	if (rows.length === 0) printLine(`you have joined no chat; with an invitation, run: ${programName} join`);
	else printLines(formatTable([['CHAT', 'JOINED AS', ''], ...rows]));
	if (wanted !== undefined) for (const line of noteOnNewDefault(chatNamed(wanted))) log(line);
	const choice = attempt(chooseConfig);
	if (choice && defaultName !== undefined && choice.chosenBy !== 'default')
		log(
			`the default does not apply here: ${choice.chosenBy === 'directory' ? 'this directory has a' : 'the environment selects'} ${choice.config}`,
		);
}

/** Warns if the default cannot be read, since the list is still needed to choose another. */
function findDefaultName(): string | undefined {
	try {
		return defaultChat()?.name;
	} catch (error) {
		log(`warning: ${messageOf(error)}`);
		return undefined;
	}
}
