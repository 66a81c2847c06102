import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {mkdtemp, rm, writeFile} from 'node:fs/promises';
import {homedir, tmpdir} from 'node:os';
import {join} from 'node:path';
import {messageOf} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import {readSmallFile} from '../../source/common/files/small-file.ts';
import {createFile, flushParentOrRemove} from '../../source/common/files/user-file.ts';
import {defaultEditor, hasJobControl, shellQuote} from '../../source/common/platform.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import {ownCommand} from '../../source/program/installation.ts';
import type {Effect} from '../../source/screen/effects.ts';
import {outcome, type UiEvent} from '../../source/screen/ui-events.ts';

/** Replaces a leading `~/` with the user's home directory, as a shell would. */
export const expandHome = (path: string): string =>
	path.startsWith('~/') ? join(homedir(), path.slice(2)) : path;

/** Durably writes a new file that only its owner can read. Fails if the file exists. */
export async function saveFile(path: string, text: string): Promise<UiEvent> {
	const expanded = expandHome(path);
	try {
		createFile(expanded, text);
		flushParentOrRemove(expanded);
		return outcome(true, `wrote ${countOf(text.match(/^#/gm)?.length ?? 0, 'message')} to ${expanded}`);
	} catch (error) {
		const reason = (error as NodeJS.ErrnoException).code === 'EEXIST' ? 'the file exists' : messageOf(error);
		return outcome(false, `cannot write ${expanded}: ${reason}`);
	}
}

const maxEditedBytes = 1_048_576;

/** Edits a draft in the user's editor, which uses this terminal. Resolves when the editor has exited. */
export async function openInEditor({conversation, text}: Effect & {type: 'edit'}): Promise<UiEvent> {
	const editor = process.env.VISUAL || process.env.EDITOR || defaultEditor;
	let directory: string | undefined;
	try {
		directory = await mkdtemp(join(tmpdir(), 'paxos-chat-draft-'));
		const path = join(directory, 'draft.txt');
		await writeFile(path, text, {mode: 0o600});
		// Run through a shell, because the variable may contain arguments: EDITOR='code --wait'.
		// The shell must outlast a Ctrl+C that the editor handles.
		const trap = hasJobControl ? 'trap : INT QUIT; ' : '';
		const child = spawn(`${trap}${editor} ${shellQuote(path)}`, {shell: true, stdio: 'inherit'});
		const [code] = await once(child, 'exit');
		if (code !== 0) throw new Error(`exit code ${code}`);
		const edited = decodeText(readSmallFile(path, maxEditedBytes));
		if (edited !== text) return {type: 'edited', conversation, text: edited};
		return outcome(true, 'the draft is unchanged; an editor that is still open needs a flag like --wait');
	} catch (error) {
		return outcome(false, `${editor}: ${messageOf(error)}; the draft is unchanged`);
	} finally {
		if (directory !== undefined) await rm(directory, {recursive: true, force: true});
	}
}

/** Runs `paxos-chat demo --watch` on a separate cluster. Resolves when the demo exits. */
export async function presentDemo(
	scenario: string | null,
	{isAscii, hasColor}: {readonly isAscii: boolean; readonly hasColor: boolean},
): Promise<UiEvent> {
	const args = ['demo', '--watch', ...(isAscii ? ['--ascii'] : []), ...(hasColor ? [] : ['--no-color'])];
	if (scenario !== null) args.push(scenario);
	const [code] = await once(spawn(...ownCommand(args), {stdio: 'inherit'}), 'exit');
	// The demo reports a failure for both the FAIL and the NOT SHOWN verdict.
	const notPassed = 'did not pass; the verdicts are in the terminal when you quit';
	const result = code === exitCodes.success ? 'PASS' : code === exitCodes.failure ? notPassed : 'ended early';
	return outcome(code !== exitCodes.failure, `demo ${scenario ?? 'of all cases'}: ${result}`);
}
