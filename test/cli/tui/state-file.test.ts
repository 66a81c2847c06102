import {lstatSync, readFileSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {ConversationFile} from '../../../cli/tui/conversation-file.ts';
import {SettingsFile} from '../../../cli/tui/settings-file.ts';
import {StateFile} from '../../../cli/tui/state-file.ts';
import {ClientStore} from '../../../source/chat/client/client-store.ts';
import {userDirectory} from '../../../source/common/user-directory.ts';
import {writeUserFile} from '../../../source/common/user-file.ts';
import {emptyLine, withText} from '../../../source/screen/line-editor.ts';
import {initialUiState, newConversation} from '../../../source/screen/state.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('StateFile', () => {
	const directory = temporaryDirectory();

	test('writes a private file through a symbolic link, even a dangling one', () => {
		const link = join(directory, 'link');
		symlinkSync('dotfiles/target', link);
		for (const count of [1, 2]) {
			new StateFile(link).write({count});
			expect(JSON.parse(readFileSync(join(directory, 'dotfiles/target'), 'utf8'))).toEqual({count});
		}

		expect(lstatSync(link).isSymbolicLink()).toBe(true);
		expect([link, join(directory, 'dotfiles')].map(path => statSync(path).mode & 0o777)).toEqual([
			0o600, 0o700,
		]);
	});

	test('reports a damaged or unwritable file, but not a missing one', async () => {
		const path = join(directory, 'state');
		const file = new StateFile(path);
		expect(file.read(value => value)).toBeUndefined();
		writeFileSync(path, '{');
		expect(file.read(value => value)).toBeUndefined();
		expect(await file.problem).toContain('damaged');
		const blocked = new StateFile(join(path, 'state'));
		blocked.write({});
		expect(await blocked.problem).toMatch(/cannot write .*ENOTDIR/);
	});
});

describe('one bad entry costs only that entry', () => {
	test.each(['#main', '#ops'])('in the saved conversations: %s', damaged => {
		const path = join(temporaryDirectory(), 'state.json');
		const open = () => new ConversationFile(path, new ClientStore().correspondents);
		const names = ['#main', '#ops', '@bob'];
		const conversations = names.map(name => ({...newConversation(name), line: withText(emptyLine, name)}));
		open().write(initialUiState({nick: 'ann', view: 'chat', theme: 'dark', conversations}));
		const content = JSON.parse(readFileSync(path, 'utf8'));
		content.conversations[names.indexOf(damaged)].unreadCount = -1;
		writeFileSync(path, JSON.stringify({...content, notifyLevels: [1, ['@bob', 'all']]}));
		const saved = open().read()!;
		expect(saved.conversations[0]!.name).toBe('#main');
		expect(saved.conversations.flatMap(({line}) => line.text || [])).toEqual(
			names.filter(name => name !== damaged),
		);
		expect([...saved.notifyLevels]).toEqual([['@bob', 'all']]);
	});

	test('in the settings', () => {
		writeUserFile(join(userDirectory('STATE'), 'settings.json'), '{"theme":"plaid","hasSidebar":false}');
		expect(new SettingsFile().read()).toEqual({hasSidebar: false});
	});
});
