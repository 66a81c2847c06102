import {readdirSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import * as v from 'valibot';
import {mergeOutboxes, type OutboxEntry, type OutboxFile} from '../../source/chat/client/session/outbox.ts';
import {keepAside, maxDeviceFileBytes, refuseNewerFormat} from '../../source/chat/device/device-file.ts';
import {
	count,
	createDecoder,
	hexId,
	positiveInteger,
	validItems,
} from '../../source/chat/model/protocol/schema-parts.ts';
import {clientTargetSchema} from '../../source/chat/model/state/request-schemas.ts';
import {messageOf, TooNewError} from '../../source/common/errors.ts';
import {decodeText} from '../../source/common/files/decode-text.ts';
import {lockDirectory, type Unlock, withLock} from '../../source/common/files/directory-lock.ts';
import {openRegularSync} from '../../source/common/files/regular-file.ts';
import {readSmallFile} from '../../source/common/files/small-file.ts';
import {createUserDirectory, writeUserFile} from '../../source/common/files/user-file.ts';
import {unlessMissing} from '../../source/common/system-errors.ts';

const entrySchema = v.object({
	id: hexId,
	nick: v.string(),
	text: v.string(),
	target: v.optional(clientTargetSchema),
	sinceMs: v.number(),
	cluster: v.nullable(v.string()),
	delivery: v.variant('state', [
		v.object({state: v.literal('queued')}),
		v.object({state: v.literal('sent'), secret: hexId, sequence: positiveInteger, after: count}),
		v.object({state: v.picklist(['failed', 'unknown']), reason: v.string()}),
	]),
});
const decodeList = createDecoder(v.pipe(v.string(), v.parseJson(), v.array(v.unknown())));

type LockedFile = OutboxFile & {readonly unlock: Unlock};

/**
 * Opens a window's outbox, which takes over the messages of all closed windows if it `adopts`. It is a file
 * `N.json` in `directory`, guarded by `N.lock`, which also covers a stored `N.groups.json`. Problems go to
 * `onProblem`, and if the directory is unusable, the result is undefined. Rejects with a TooNewError if a
 * newer release has left a file there.
 */
export async function openOutbox(
	directory: string,
	onProblem: (line: string) => void,
	{adopts = true} = {},
): Promise<LockedFile | undefined> {
	let hasFailed = false;
	const report = (error: unknown) => {
		if (!hasFailed) onProblem(`unsent messages will be lost if this window closes: ${messageOf(error)}`);
		hasFailed = true;
	};
	try {
		createUserDirectory(directory);
		// Windows take turns, or two of them could each adopt one half of an interrupted merge.
		const file = await withLock(directory, () => claimFile(directory, onProblem, adopts));
		const tryWrite = (entries: readonly OutboxEntry[]) => {
			try {
				file.write(entries);
			} catch (error) {
				report(error);
				// An outdated file would offer a delivered message as not sent. Deleting works even on a full disk.
				if (entries.length > 0) tryWrite([]);
			}
		};
		return {...file, write: tryWrite};
	} catch (error) {
		if (error instanceof TooNewError) throw error;
		report(error);
		return undefined;
	}
}

async function claimFile(
	directory: string,
	onProblem: (line: string) => void,
	adopts: boolean,
): Promise<LockedFile> {
	const names = readdirSync(directory);
	const highest = Math.max(
		0,
		...names.map(name => Number(/^(\d{1,4})\.(?:groups\.)?json/.exec(name)?.[1] ?? 0)),
	);
	const files: OutboxFile[] = [];
	const unlocks: Unlock[] = [];
	try {
		for (let number = 1; number <= highest || files.length === 0; number++) {
			const pair = [`${number}.json`, `${number}.groups.json`] as const;
			if (!adopts && pair.some(name => names.includes(name))) continue;
			// Lock files are never deleted, since another process may have them open.
			const unlock = await lockDirectory(directory, {name: `${number}.lock`});
			if (!unlock) continue;
			unlocks.push(unlock);
			// A process that is killed while writing leaves texts in a temporary file.
			for (const name of names)
				if (pair.some(each => name.startsWith(`${each}.`))) rmSync(join(directory, name), {force: true});
			for (const name of pair) files.push(await readFile(join(directory, name), onProblem));
		}

		const own = files.shift()!;
		const entries = mergeOutboxes(own, files);
		return {entries, write: own.write, unlock: unlocks.shift()!};
	} finally {
		for (const unlock of unlocks) await unlock();
	}
}

async function readFile(path: string, onProblem: (line: string) => void): Promise<OutboxFile> {
	const bytes =
		(await unlessMissing(
			Promise.resolve().then(() => readSmallFile(path, maxDeviceFileBytes, openRegularSync)),
		)) ?? Buffer.from('[]');
	const text = decodeText(bytes);
	refuseNewerFormat(path, text);
	const items = decodeList(text);
	const entries = v.parse(validItems(entrySchema), items);
	const write = (content: readonly OutboxEntry[]): void => {
		if (content.length === 0) rmSync(path, {force: true});
		else writeUserFile(path, `${JSON.stringify(content)}\n`);
	};
	if (entries.length !== items?.length) {
		onProblem(`a file of unsent messages is damaged: look for their texts in ${keepAside(path, bytes)}`);
		write(entries);
	}

	return {entries, write};
}
