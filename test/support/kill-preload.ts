/**
 * Preloaded into a command with `node --import`. Kills the process with SIGKILL just before its Nth change to
 * the file system, where N is the `step` in the query of this module's URL. Syncs are no steps, because a
 * kill loses no cache.
 */
import fs from 'node:fs';
import {syncBuiltinESMExports} from 'node:module';

const changes =
	/^(?:appendFile|f?chmod|copyFile|cp|link|mkdir|open|rename|rm|rmdir|symlink|f?truncate|unlink|write|writev|writeFile)(?:Sync)?$/;
const {writeSync, constants} = fs;
let stepsLeft = Number(new URL(import.meta.url).searchParams.get('step'));

function isChange(name: string, [target, flags = 'r']: readonly unknown[]): boolean {
	if (!name.startsWith('open')) return target !== 1 && target !== 2;
	return typeof flags === 'number' ? (flags & constants.O_CREAT) !== 0 : /^[wa]/.test(String(flags));
}

function intercept(owner: Record<string, unknown>): void {
	for (const name of Object.getOwnPropertyNames(owner).filter(each => changes.test(each)))
		owner[name] = new Proxy(owner[name] as () => unknown, {
			apply(target, self, args) {
				if (isChange(name, args) && --stepsLeft === 0) {
					writeSync(2, `killed before ${name} ${typeof args[0] === 'string' ? args[0].slice(0, 200) : ''}\n`);
					process.kill(process.pid, 'SIGKILL');
				}

				return Reflect.apply(target, self, args);
			},
		});
}

const handle = await fs.promises.open(import.meta.filename);
await handle.close();
for (const owner of [fs, fs.promises, Object.getPrototypeOf(handle)]) intercept(owner);
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
