import {createInterface} from 'node:readline';
import {openRegular} from '../../common/regular-file.ts';
import {decodeLogLines} from '../state/log-lines.ts';
import type {MembersState} from '../state/members.ts';

/**
 * Resolves with the latest nick of each member, in alphabetical order. The state holds only normalized name
 * keys, so the nicks are read from the log. Falls back to the key if the log has been truncated.
 */
export async function readMemberNames(chatLog: string, {members}: MembersState): Promise<readonly string[]> {
	if (members.length === 0) return [];
	const names = new Map(members.map(([person, , ...keys]) => [person, keys.at(-1) ?? person.slice(0, 8)]));
	const file = await openRegular(chatLog);
	for await (const text of createInterface(file.createReadStream())) {
		const [line] = (text.includes('"openSession":') && decodeLogLines(`${text}\n`)) || [];
		if (!line || !('request' in line) || line.request.type !== 'openSession') continue;
		const {nick, opener} = line.request;
		if (opener && names.has(opener.person)) names.set(opener.person, nick);
	}

	return [...names.values()].sort();
}
