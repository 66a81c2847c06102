import {readFileSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, expect, test} from '@jest/globals';
import {InputHistory} from '../../../cli/tui/input-history-file.ts';
import {openInEditor, saveFile} from '../../../cli/tui/side-actions.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

let state: string;
beforeEach(() => {
	state = temporaryDirectory();
});

const path = () => join(state, 'paxos-chat', 'history');
const open = () => new InputHistory({XDG_STATE_HOME: state});

test('restores the input history without duplicates, newest last', async () => {
	const first = open();
	for (const text of ['one', 'two\nlines', 'one', '/kill r1']) first.add(text);
	await first.close();
	expect(await open().read()).toEqual(['two\nlines', 'one', '/kill r1']);
	expect(statSync(path()).mode & 0o777).toBe(0o600);
});

test('tolerates a missing or damaged file', async () => {
	expect(await open().read()).toEqual([]);
	const file = open();
	file.add('good');
	await file.close();
	writeFileSync(path(), `${readFileSync(path(), 'utf8')}{"no": "text"}\nnot JSON\n"better"\n"cut`);
	expect(await open().read()).toEqual(['good', 'better']);
});

test('tolerates a directory that cannot be written', async () => {
	writeFileSync(join(state, 'paxos-chat'), 'a file where the directory should be');
	const file = open();
	file.add('lost');
	await file.close();
	expect(await file.read()).toEqual([]);
});

test('limits the size of the file', async () => {
	const file = open();
	file.add('first');
	await file.close();
	const lines = Array.from({length: 5000}, (_, index) => JSON.stringify(`entry ${index}`));
	writeFileSync(path(), `${lines.join('\n')}\n`);
	expect((await open().read()).length).toBe(1000);
	expect(readFileSync(path(), 'utf8').trim().split('\n')).toHaveLength(1000);
});

test('/save reports the number of messages written, and does not overwrite a file', async () => {
	const file = join(state, 'chat.txt');
	expect(await saveFile(file, '')).toMatchObject({isOk: true, text: `wrote 0 messages to ${file}`});
	expect(await saveFile(file, '')).toMatchObject({isOk: false});
	const text = '#1 slot 2 bob: one\n\t#2 is no message\n';
	expect(await saveFile(`${file}2`, text)).toMatchObject({text: `wrote 1 message to ${file}2`});
});

test.each([
	['fails', 'false'],
	['removes the file', 'rm'],
])('a draft is unchanged if the editor %s', async (_, EDITOR) => {
	expect(await openInEditor('draft', {EDITOR})).toMatchObject({
		isOk: false,
		text: expect.stringMatching(/; the draft is unchanged$/),
	});
});
