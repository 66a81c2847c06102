import {existsSync} from 'node:fs';
import module from 'node:module';
import {fileURLToPath} from 'node:url';

/**
 * Runs `load` with a module hook that skips most of es-toolkit. Ink needs one function from it but imports
 * all 400 files, which doubles the load time. Falls back to the whole package if that function has moved or
 * Node lacks module hooks.
 */
export async function withLeanInk<Loaded>(load: () => Promise<Loaded>): Promise<Loaded> {
	const hooks = module.registerHooks?.({
		resolve(name, context, nextResolve) {
			const resolved = nextResolve(name, context);
			if (name !== 'es-toolkit/compat') return resolved;
			const url = new URL('function/throttle.mjs', resolved.url);
			return existsSync(fileURLToPath(url)) ? {...resolved, url: url.href} : resolved;
		},
	});
	try {
		return await load();
	} finally {
		hooks?.deregister();
	}
}
