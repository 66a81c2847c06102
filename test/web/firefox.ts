/** Drives Debian's Firefox through WebDriver BiDi, since Playwright needs a build of its own. */
import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {WebSocket} from 'ws';
import {waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

/**
 * Starts the browser. Resolves with a function that opens an address, and waits until the page shows a text.
 */
export async function openInFirefox(): Promise<(url: string, text: string) => Promise<void>> {
	const HOME = temporaryDirectory();
	const args = ['--headless', '--no-remote', '--profile', HOME, '--remote-debugging-port', '0'];
	const firefox = spawn('firefox-esr', args, {
		env: {...process.env, HOME},
		stdio: ['ignore', 'ignore', 'pipe'],
	});
	onCleanup(async () => void (firefox.kill() && (await once(firefox, 'exit'))));
	let log = '';
	firefox.stderr.on('data', chunk => {
		log += chunk;
	});
	const address = () => /ws:\/\/\S+/.exec(log)?.[0];
	await waitUntil(
		() => address() !== undefined,
		() => `Firefox: ${log}`,
	);
	const socket = new WebSocket(`${address()}/session`);
	onCleanup(() => socket.terminate());
	await once(socket, 'open');
	const call = async (method: string, params: object) => {
		socket.send(JSON.stringify({id: 1, method, params}));
		return JSON.parse((await once(socket, 'message'))[0]).result;
	};
	await call('session.new', {capabilities: {}});
	return async (url, text) => {
		const {context} = await call('browsingContext.create', {type: 'tab'});
		await call('browsingContext.navigate', {context, url, wait: 'complete'});
		const read = {expression: 'document.body.innerText', target: {context}, awaitPromise: false};
		let shown = '';
		const isShown = async () => {
			shown = (await call('script.evaluate', read))?.result?.value ?? '';
			return shown.includes(text);
		};
		await waitUntil(isShown, () => `${text} in ${shown}`);
	};
}
