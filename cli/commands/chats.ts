import {readConfig} from '../../source/chat/config.ts';
import {chooseConfig, defaultChat, joinedChats, setDefaultChat} from '../../source/common/config-path.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {programName} from '../../source/common/program-name.ts';
import {attempt} from '../../source/common/system-errors.ts';
import {log, printLine, printLines} from '../output.ts';
import {formatTable} from './helpers/table.ts';

/** `paxos-chat chats [NAME]`: lists the joined chats, after making NAME the default. */
export function chats([wanted]: readonly string[]): number {
	if (wanted !== undefined) setDefaultChat(wanted);
	const rows = joinedChats().map(({name, config}) => {
		const cluster = attempt(() => readConfig(config));
		const nick = cluster ? (cluster.invitation?.nick ?? '-') : '(damaged)';
		return [name, nick, name === defaultChat()?.name ? '(default)' : ''];
	});
	if (rows.length === 0) printLine(`you have joined no chat; with an invitation, run: ${programName} join`);
	else printLines(formatTable([['CHAT', 'JOINED AS', ''], ...rows]));
	const choice = attempt(chooseConfig);
	if (choice && defaultChat() && choice.chosenBy !== 'default')
		log(
			`the default does not apply here: ${choice.chosenBy === 'directory' ? 'this directory has a' : 'the environment selects'} ${choice.config}`,
		);
	return exitCodes.success;
}
