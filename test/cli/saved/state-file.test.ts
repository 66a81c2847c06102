import {lstatSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import * as v from 'valibot';
import {ConversationFile} from '../../../cli/saved/conversation-file.ts';
import {StateFile} from '../../../cli/saved/state-file.ts';
import {SettingsFile} from '../../../cli/tui/settings-file.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import {Renames} from '../../../source/chat/model/people/names.ts';
import {userDirectory} from '../../../source/common/files/user-directory.ts';
import {writeUserFile} from '../../../source/common/files/user-file.ts';
import {maxHistoryEntries} from '../../../source/screen/input-history.ts';
import {emptyLine, type Line, withText} from '../../../source/screen/line-editor.ts';
import type {Screen} from '../../../source/screen/screen-controller.ts';
import {initialUiState, type NotifyLevel, newConversation} from '../../../source/screen/state.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/** Returns the contents of the copies that were kept beside a file. */
const copiesOf = (path: string) =>
	readdirSync(dirname(path))
		.filter(name => name.includes('.damaged-'))
		.map(name => readFileSync(join(dirname(path), name), 'latin1'))
		.sort();

describe('StateFile', () => {
	const schema = v.object({count: v.number()});
	const open = (path: string) => new StateFile(path, {whole: schema, salvaged: schema});
	const directory = temporaryDirectory();

	test('writes a private file through a symbolic link, even a dangling one', () => {
		const link = join(directory, 'link');
		symlinkSync('dotfiles/target', link);
		for (const count of [1, 2]) {
			open(link).write({count});
			expect(JSON.parse(readFileSync(join(directory, 'dotfiles/target'), 'utf8'))).toEqual({count});
		}

		expect(lstatSync(link).isSymbolicLink()).toBe(true);
		expect([link, join(directory, 'dotfiles')].map(path => statSync(path).mode & 0o777)).toEqual([
			0o600, 0o700,
		]);
	});

	test('reports a damaged or unwritable file, but not a missing one', async () => {
		const path = join(directory, 'state');
		const file = open(path);
		expect(file.read()).toBeUndefined();
		writeFileSync(path, '{');
		expect(file.read()).toBeUndefined();
		expect(await file.problem).toMatch(/damaged: .*state\.damaged-\w{8}$/);
		const blocked = open(join(path, 'state'));
		blocked.write({});
		expect(await blocked.problem).toMatch(/cannot write .*ENOTDIR/);
	});

	test('keeps one exact copy of each content that it does not understand', () => {
		const path = join(temporaryDirectory(), 'state.json');
		const contents = ['{"count":"caf\u00e9"}', '{"count":1,'];
		for (const content of [...contents, ...contents]) {
			writeFileSync(path, content, 'latin1');
			const file = open(path);
			file.read();
			file.write({count: 2});
			expect(file.read()).toEqual({count: 2});
		}

		expect(copiesOf(path)).toEqual(contents);
	});

	test('leaves a file that it cannot read as it is', async () => {
		const path = join(temporaryDirectory(), 'state.json');
		// Not even root can read a directory.
		symlinkSync('.', path);
		const file = open(path);
		file.read();
		rmSync(path);
		writeFileSync(path, '{"count":1}');
		file.write({count: 2});
		expect(readFileSync(path, 'utf8')).toBe('{"count":1}');
		expect(await file.problem).toMatch(/cannot read .*EISDIR/);
	});

	test('refuses the file of a newer release, and leaves one that appears later as it is', async () => {
		const path = join(temporaryDirectory(), 'state.json');
		const file = open(path);
		const newer = '{"format":2,"count":1}';
		writeFileSync(path, newer);
		expect(() => open(path)).toThrow(expect.objectContaining({exitCode: 2}));
		expect(file.read()).toBeUndefined();
		file.write({count: 2});
		expect(readFileSync(path, 'utf8')).toBe(newer);
		expect(await file.problem).toMatch(/has format 2/);
	});
});

test('a group from groups.json keeps its draft, its rank in the list and its people', () => {
	const path = join(temporaryDirectory(), 'state.json');
	const [user, bob] = ['a'.repeat(32), 'b'.repeat(32)];
	const [before, after] = [new ClientStore().correspondents, new ClientStore().correspondents];
	before.restore({user, people: [{room: '@bob', person: bob}]});
	const conversations = ['#main', '@bob,eve', '#ops'].map(name => ({
		...newConversation(name),
		line: withText(emptyLine, `for ${name}`),
	}));
	new ConversationFile(path, before).write(
		initialUiState({nick: 'ann', view: 'chat', theme: 'dark', conversations}),
	);
	const {
		correspondents,
		conversations: [main, group, ops],
	} = JSON.parse(readFileSync(path, 'utf8'));
	// The previous release counts the messages of groups from this position.
	expect(JSON.parse(readFileSync(join(dirname(path), 'groups.json'), 'utf8'))).toEqual({position: 0});
	const order = conversations.map(({name}) => name);
	writeFileSync(path, JSON.stringify({position: 0, conversations: [main, ops]}));
	writeFileSync(
		join(dirname(path), 'groups.json'),
		JSON.stringify({position: 0, correspondents, conversations: [group], order}),
	);
	const saved = new ConversationFile(path, after).read()!;
	expect(saved.conversations.map(({line}) => line.text)).toEqual(['for #main', 'for @bob,eve', 'for #ops']);
	expect(after.get(user, '@bob')).toBe(bob);
});

test.each([
	[undefined, undefined],
	['interrupted', 'interrupted'],
	['of a later release', 'misplaced'],
])('a draft that is saved with the doubt %j opens whole, with the doubt %j', (doubt, expected) => {
	const path = join(temporaryDirectory(), 'state.json');
	const open = () => new ConversationFile(path, new ClientStore().correspondents);
	const conversations = [{...newConversation('#main'), line: {...withText(emptyLine, 'draft'), doubt}}];
	open().write(initialUiState({nick: 'ann', view: 'chat', theme: 'dark', conversations}));
	const {line} = open().read()!.conversations[0]!;
	expect([line.text, line.doubt]).toEqual(['draft', expected]);
	expect(copiesOf(path)).toEqual([]);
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
		expect(copiesOf(path)).toEqual([readFileSync(path, 'utf8')]);
	});

	test('in the settings', () => {
		const path = join(userDirectory('STATE'), 'settings.json');
		const text = '{"theme":"plaid","hasSidebar":false,"volume":3}';
		writeUserFile(path, text);
		expect(new SettingsFile().read()).toEqual({hasSidebar: false});
		expect(copiesOf(path)).toEqual([text]);
	});
});

describe('SettingsFile', () => {
	const path = () => join(userDirectory('STATE'), 'settings.json');
	const start = (text: string) => {
		rmSync(dirname(path()), {recursive: true, force: true});
		writeUserFile(path(), text);
		return new SettingsFile().read();
	};

	test.each([
		['', {}],
		['{"theme":', {}],
		['{"theme":"plaid","hasSidebar":false}', {hasSidebar: false}],
	])('reports the damaged file %j only at the first start', async (text, valid) => {
		expect(start(text)).toEqual(valid);
		expect(copiesOf(path())).toEqual([text]);
		const next = new SettingsFile();
		expect(next.read()).toEqual(valid);
		expect(await Promise.race([next.problem, 'no problem'])).toBe('no problem');
	});

	test('ignores a setting that a later release has added, and keeps it when another one changes', () => {
		expect(start('{"theme":"light","volume":3}')).toEqual({theme: 'light'});
		const screen = {
			state: initialUiState({nick: 'ann', view: 'chat', theme: 'light'}),
			subscribe(listener: () => void) {
				screen.state = {...screen.state, theme: 'dark'};
				listener();
			},
		};
		new SettingsFile().saveChangesOf(screen as unknown as Screen);
		expect(JSON.parse(readFileSync(path(), 'utf8'))).toEqual({theme: 'dark', volume: 3});
		expect(copiesOf(path())).toEqual([]);
	});
});

describe('several windows', () => {
	const options = {nick: 'ann', view: 'chat', theme: 'dark'} as const;

	test('keep all input history and every losing draft, and clear only their own drafts', () => {
		const names = ['#main', '@bob'];
		const step = fc.tuple(fc.nat(1), fc.nat(1), fc.constantFrom('type', 'send', 'restart'));
		fc.assert(
			fc.property(fc.array(step, {minLength: 10}), steps => {
				const path = join(temporaryDirectory(), 'state.json');
				const open = () => {
					const file = new ConversationFile(path, new ClientStore().correspondents);
					return {
						file,
						conversations: [...(file.read()?.conversations ?? names.map(name => newConversation(name)))],
					};
				};
				const windows = [open(), open()];
				/** The drafts that each window has last read or saved. */
				const known = windows.map(() => names.map(() => ''));
				const model = names.map(() => ({draft: '', history: [] as string[]}));
				for (const [index, [window, room, action]] of steps.entries()) {
					if (action === 'restart') {
						windows[window] = open();
						known[window] = model.map(({draft}) => draft);
						continue;
					}

					const {file, conversations} = windows[window]!;
					const before = conversations[room]!;
					const text = `line ${index}`;
					conversations[room] =
						action === 'type'
							? {...before, line: withText(emptyLine, text)}
							: {...before, line: emptyLine, inputHistory: [...before.inputHistory, text]};
					file.write(initialUiState({...options, conversations: [...conversations]}));

					const expected = model[room]!;
					if (action === 'send') expected.history = [...expected.history, text].toSorted();
					if (expected.draft === before.line.text) expected.draft = '';
					for (const [each, {line}] of conversations.entries()) {
						const place = model[each]!;
						if (line.text && !['', line.text, known[window]![each]].includes(place.draft))
							place.history = [...new Set([...place.history, place.draft])].toSorted();
						if (line.text) place.draft = line.text;
						known[window]![each] = line.text;
					}

					const saved = open().conversations.map(({line, inputHistory}) => ({
						draft: line.text,
						history: inputHistory.toSorted(),
					}));
					expect(saved).toEqual(model);
				}
			}),
			{numRuns: 25},
		);
	});

	test('keep a losing draft as a message, even in a full history', () => {
		const path = join(temporaryDirectory(), 'state.json');
		const open = () => new ConversationFile(path, new ClientStore().correspondents);
		const full = Array.from({length: maxHistoryEntries}, (_, index) => `line ${index}`);
		const save = (file: ConversationFile, line: Line, inputHistory = full) =>
			file.write(
				initialUiState({...options, conversations: [{...newConversation('#main'), line, inputHistory}]}),
			);
		const [one, other] = [open(), open()];
		save(one, emptyLine);
		other.read();
		save(one, {...withText(emptyLine, '/usr is full'), isPasted: true});
		save(other, withText(emptyLine, 'hello'));
		save(other, emptyLine, [...full.slice(1), 'hello']);
		expect(open().read()!.conversations[0]!.inputHistory).toEqual([
			...full.slice(2),
			'//usr is full',
			'hello',
		]);
	});

	test('overwrite only the notification levels that they have changed, even after a rename', () => {
		const path = join(temporaryDirectory(), 'state.json');
		const open = () => new ConversationFile(path, new ClientStore().correspondents);
		const save = (file: ConversationFile, levels: Record<string, NotifyLevel>, renames = new Renames()) =>
			file.write({...initialUiState(options), notifyLevels: new Map(Object.entries(levels)), renames});
		const saved = () => Object.fromEntries(open().read()!.notifyLevels);
		const [one, other] = [open(), open()];
		save(one, {'#main': 'never', '@bob': 'never'});
		other.read();
		save(one, {'#main': 'all', '#ops': 'all', '@bob': 'all'});
		save(other, {'#main': 'never', '@bob': 'never'});
		expect(saved()).toEqual({'#main': 'all', '#ops': 'all', '@bob': 'all'});

		const renames = new Renames({slot: 1, people: [{person: 'b', nick: 'rob', formerNicks: ['bob']}]});
		save(other, {'#main': 'mentions', '@rob': 'never'}, renames);
		expect(saved()).toEqual({'#main': 'mentions', '#ops': 'all', '@rob': 'all'});

		// A change counts only in the first save after it.
		save(one, {'#main': 'all', '#ops': 'all', '@rob': 'all'}, renames);
		expect(saved()['#main']).toBe('mentions');
	});

	test('save the latest change to each setting, and no defaults', () => {
		const step = fc.tuple(fc.nat(1), fc.constantFrom('hasNotices', 'hasSidebar', 'isMouseOn'), fc.boolean());
		const open = () => {
			const screen = {
				state: initialUiState(options),
				notify() {},
				subscribe(listener: () => void) {
					screen.notify = listener;
				},
			};
			new SettingsFile().saveChangesOf(screen as unknown as Screen);
			return screen;
		};
		fc.assert(
			fc.property(fc.array(step, {minLength: 10}), steps => {
				rmSync(join(userDirectory('STATE'), 'settings.json'), {force: true});
				const screens = [open(), open()];
				const model: Record<string, boolean> = {};
				for (const [window, name, value] of steps) {
					const screen = screens[window]!;
					if (screen.state[name] !== value) model[name] = value;
					screen.state = {...screen.state, [name]: value};
					screen.notify();
					expect(new SettingsFile().read()).toEqual(model);
				}
			}),
			{numRuns: 25},
		);
	});
});
