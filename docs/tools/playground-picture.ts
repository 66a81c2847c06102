import {fileURLToPath, pathToFileURL} from 'node:url';
import {chromium} from 'playwright-core';

/**
 * Writes docs/pictures/playground.png, a step of the story in which a new leader takes over a value. Requires
 * Chromium.
 */
const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const browser = await chromium.launch({executablePath: '/usr/bin/chromium', args: ['--no-sandbox']});
const page = await browser.newPage({
	viewport: {width: 1200, height: 730},
	deviceScaleFactor: 1.5,
	colorScheme: 'dark',
	reducedMotion: 'reduce',
});
await page.goto(`${pathToFileURL(pathOf('../../dist/playground.html')).href}#taking-over/3`);
await page.getByText('takes over').waitFor();
await page.screenshot({path: pathOf('../pictures/playground.png')});
await browser.close();
