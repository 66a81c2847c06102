import {existsSync} from 'node:fs';
import module from 'node:module';
import {fileURLToPath} from 'node:url';

/**
 * Loads Ink without most of es-toolkit. Ink uses one function of it, but imports all 400 files, which takes as
 * long as everything else together. If that function has moved or Node has no hooks, the whole package is loaded.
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
