import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {pathToFileURL} from 'node:url';
import {fileOpener} from '../../source/common/platform.ts';
import {unpack} from '../../source/program/installation.ts';
import {isTerminal, log, printLine} from '../output.ts';

/** `paxos-chat playground`: prints the page's URL and, on a terminal, opens it in the browser. */
export async function playground(): Promise<void> {
	const pagePath = unpack('dist/playground.html');
	printLine(pathToFileURL(pagePath).href);
	if (!isTerminal()) return;
	const browser = spawn(fileOpener, [pagePath], {detached: true, stdio: 'ignore'});
	browser.unref();
	await once(browser, 'spawn').catch(() =>
		log('no browser found: open this address manually, or copy the file to another machine'),
	);
}
