/**
 * The first script of the single executable. Node accepts only CommonJS here, but Ink needs top-level await,
 * so the program travels as an asset and is imported as a module.
 */
const {registerHooks} = require('node:module');
const {getAsset} = require('node:sea');
const {pathToFileURL} = require('node:url');
const {constants, runInThisContext} = require('node:vm');

// The file does not exist. Its name appears in stack traces.
const url = pathToFileURL(`${process.execPath}.mjs`).href;
const hooks = registerHooks({
	resolve: (name, context, next) => (name === url ? {url, shortCircuit: true} : next(name, context)),
	load(name, context, next) {
		if (name !== url) return next(name, context);
		hooks.deregister();
		return {format: 'module', source: getAsset('program', 'utf8'), shortCircuit: true};
	},
});
// This script's own `import()` loads built-in modules only.
const importModule = runInThisContext('url => import(url)', {
	importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
});
importModule(url);
