import {isDerivedName, isSameChat} from '../../source/chat/device/chat-folder.ts';
import {type ChatFolder, chatFolders} from '../../source/chat/device/config-path.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {shellQuote} from '../../source/common/platform.ts';
import {attempt} from '../../source/common/system-errors.ts';

/**
 * Returns a note for an account that has made `folder` its default, and also uses a chat through a
 * cluster.json, beside which unattended commands now refuse to guess; see `refuseTwoChats`. Any other account
 * gets no lines.
 */
export function noteOnNewDefault({config, name}: ChatFolder): readonly string[] {
	const isBesideOther = attempt(() => !isSameChat(readConfig('cluster.json'), readConfig(config)));
	// A chat that was opened without `join` has left a folder that is named after its id.
	const hasOpenedOther = attempt(chatFolders)?.some(each => each.name !== name && isDerivedName(each.name));
	if (!isBesideOther && !hasOpenedOther) return [];
	return [
		`beside another chat's cluster.json, send, notify, irc, --json and pipes now need --config cluster.json or --chat ${shellQuote(name)}`,
	];
}
