import {appendFileSync, mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {replicaPath} from '../../source/chat/storage/directory/paths.ts';
import {writeProcessFile} from '../../source/chat/storage/directory/process-file.ts';
import {lockDirectory} from '../../source/common/files/directory-lock.ts';
import {waitForOwnerExit} from '../../source/supervisor/owner.ts';

/** A fake replica that does only what a supervisor expects. Its trailing arguments select the behaviour. */
const [, id, , , , data] = process.argv.slice(2);
const has = (argument: string) => process.argv.includes(argument);
process.stderr.write(`starts with ${process.argv.slice(8).join(' ')}\n`);
if (has('broken')) {
	process.send!({type: 'failed', reason: 'the disk is full; make room'}, () =>
		process.exit(has('invalid') ? 2 : 1),
	);
	await sleep(60_000);
}

const directory = replicaPath(data!, Number(id));
mkdirSync(directory, {recursive: true});
if (!(await lockDirectory(directory))) throw new Error('is locked');
await writeProcessFile(directory, {acceptsFaults: has('--faults')});
const logPath = join(directory, 'chat.jsonl');
appendFileSync(logPath, has('slow') ? '12' : '12345');
process.on('SIGURG', async () => {
	for (let length = 3; has('slow') && !has('stuck') && length <= 5; length++) {
		await sleep(50);
		appendFileSync(logPath, String(length));
	}
});
process.on('SIGTERM', () => has('ignores-sigterm') || process.exit(0));
void waitForOwnerExit(data!, Number(id)).then(() => process.exit(0));
process.send!({type: 'ready'});
setInterval(() => {}, 60_000);
