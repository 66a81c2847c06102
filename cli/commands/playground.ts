import {spawn} from 'node:child_process';
import {fileURLToPath, pathToFileURL} from 'node:url';
import {isTerminal, log, printLine} from '../output.ts';

/** The command that opens a file in its default application, by platform. */
const openers: Readonly<Partial<Record<NodeJS.Platform, readonly [program: string, ...args: string[]]>>> = {
	darwin: ['open'],
	win32: ['explorer.exe'],
};

/** The path of the playground page produced by the build. */
export const pagePath = fileURLToPath(new URL('../../playground.html', import.meta.url));

/** `paxos-chat playground`: prints the page's URL and, on a terminal, opens it in the browser. */
export async function playground(): Promise<number> {
	printLine(pathToFileURL(pagePath).href);
	if (!isTerminal()) return 0;
	const [program, ...args] = openers[process.platform] ?? ['xdg-open'];
	const browser = spawn(program, [...args, pagePath], {detached: true, stdio: 'ignore'});
	browser.unref();
	await new Promise<void>(resolve => {
		browser.once('spawn', resolve).once('error', () => {
			log('no browser found: open this address manually, or copy the file to another machine');
			resolve();
		});
	});
	return 0;
}
