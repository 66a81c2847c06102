import module from 'node:module';
import {fileURLToPath} from 'node:url';
import {pathExists} from '../../source/common/regular-file.ts';

/** The global through which generated modules reach `inkCaches`. */
const cachesKey = 'paxos-chat.inkCaches';

/**
 * Runs `load` with a module hook that makes Ink cheaper in two ways. It skips most of es-toolkit, from which Ink
 * needs one function but imports all 400 files, and it puts `inkCaches` in front of Ink's text functions. Ink is left
 * as it is if a module has moved or Node lacks module hooks.
 */
export async function withLeanInk<Loaded>(load: () => Promise<Loaded>): Promise<Loaded> {
	const {inkCaches} = await import('../tui/terminal/ink-caches.ts');
	Reflect.set(globalThis, Symbol.for(cachesKey), inkCaches);
	const hooks = module.registerHooks?.({
		resolve(name, context, nextResolve) {
			const resolved = nextResolve(name, context);
			if (
				Object.hasOwn(inkCaches, name) &&
				/\/node_modules\/(?:ink|widest-line)\//.test(context.parentURL ?? '')
			)
				return {url: cachedModuleUrl(name, resolved.url, Object.keys(Reflect.get(inkCaches, name)))};
			if (name !== 'es-toolkit/compat') return resolved;
			const url = new URL('function/throttle.mjs', resolved.url);
			return pathExists(fileURLToPath(url)) ? {...resolved, url: url.href} : resolved;
		},
	});
	try {
		return await load();
	} finally {
		hooks?.deregister();
	}
}

/** Returns the URL of a module that exports what the one at `url` does, with a cache in front of each of `cached`. */
function cachedModuleUrl(name: string, url: string, cached: readonly string[]): string {
	const source = [
		`import * as original from ${JSON.stringify(url)};`,
		`export * from ${JSON.stringify(url)};`,
		`const caches = globalThis[Symbol.for('${cachesKey}')]['${name}'];`,
		...cached.map(each => `const $${each} = caches.${each}(original.${each}); export {$${each} as ${each}};`),
	];
	return `data:text/javascript,${encodeURIComponent(source.join('\n'))}`;
}
