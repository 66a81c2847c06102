import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {afterAll, afterEach, beforeAll, expect} from '@jest/globals';
import axe from 'axe-core';
import {type Browser, chromium, type Locator, type Page} from 'playwright-core';
import {root} from '../source-files.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {findTool, testWithTools} from '../support/tools.ts';
import {waitTimeoutMs} from '../support/wait.ts';

export const pageAddress = pathToFileURL(join(root, 'dist/playground.html')).href;
export const testInBrowser = testWithTools(['chromium']);
export const uprightPhone = {width: 390, height: 664};
/** The viewport of Safari on an iPhone SE. */
export const smallPhone = {width: 375, height: 553, hasTouch: true};

type Device = {readonly width: number; readonly height: number; readonly hasTouch?: boolean};

/** A timeout that is generous enough for slow or busy machines. */
export const slowMs = 120_000;

/**
 * Starts Chromium for the tests of one file, and returns a function that opens a page. A test fails if one of
 * its pages throws, loads another resource, or logs anything to the console that does not match
 * `expectedLog`.
 */
export function startBrowser() {
	let browser: Browser | undefined;
	const problems: string[] = [];
	beforeAll(async () => {
		const executablePath = findTool('chromium');
		// Without Chromium, the tests are skipped.
		if (executablePath) browser = await chromium.launch({executablePath, args: ['--no-sandbox']});
	}, slowMs);
	afterAll(() => browser?.close());
	afterEach(async () => {
		await Promise.all((browser?.contexts() ?? []).map(context => context.close()));
		expect(problems.splice(0)).toEqual([]);
	});
	return async (
		url: string,
		{hasTouch = false, ...size}: Device = {width: 1280, height: 800},
		expectedLog?: RegExp,
	): Promise<Page> => {
		// The context must close before the page's server does, or the page would log the lost connection.
		const context = closeAfterTest(
			await browser!.newContext({viewport: size, hasTouch, reducedMotion: 'reduce', ignoreHTTPSErrors: true}),
		);
		const page = await context.newPage();
		page.setDefaultTimeout(waitTimeoutMs);
		page.on('pageerror', error => problems.push(String(error.stack)));
		page.on('console', message => {
			if (!expectedLog?.test(message.text())) problems.push(message.text());
		});
		page.on('request', request => {
			if (!request.url().startsWith(url.split(/[#?]/)[0]!)) problems.push(`loads ${request.url()}`);
		});
		await page.goto(url);
		return page;
	};
}

export const waitForScreen = (page: Page, text: string) =>
	page.locator('.screen').filter({hasText: text}).waitFor();

/**
 * Waits for an element as long as the playground's clock advances, because a busy machine needs half a minute
 * for a simulated second of load. A scenario that is stuck fails by itself, in simulated time.
 */
export async function waitWhileSimulating(element: Locator): Promise<void> {
	const time = () => element.page().locator('#time').textContent();
	const before = await time();
	await element.waitFor().catch(async (error: unknown) => {
		if ((await time()) === before) throw error;
		await waitWhileSimulating(element);
	});
}

export async function write(page: Page, text: string): Promise<void> {
	await page.keyboard.type(text);
	await page.keyboard.press('Enter');
}

/**
 * Returns the layout problems: labels or buttons that overlap or overflow the diagram, and horizontal
 * scrolling.
 */
export const layoutFaults = (page: Page): Promise<string[]> =>
	page.evaluate(`{
		const frame = diagram.getBoundingClientRect();
		const boxes = [...document.querySelectorAll('#history li > div')].map(each => [each.textContent, each.getBoundingClientRect()]);
		const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom - 1 && b.top < a.bottom - 1;
		const isFaulty = box =>
			box.left < frame.left || box.right > frame.right || boxes.some(([, other]) => other !== box && overlap(box, other));
		const faults = boxes.filter(([, box]) => isFaulty(box)).map(([text]) => text);
		document.documentElement.scrollWidth > innerWidth ? [...faults, 'the page scrolls sideways'] : faults;
	}`);

/** Runs axe-core in both colour schemes, and returns one line for each violation. */
export async function accessibilityFindings(page: Page): Promise<string[]> {
	await page.evaluate(axe.source);
	const findings: string[] = [];
	for (const colorScheme of ['dark', 'light'] as const) {
		await page.emulateMedia({colorScheme});
		const {violations} = await page.evaluate<axe.AxeResults>('axe.run({resultTypes: ["violations"]})');
		for (const {id, nodes} of violations)
			findings.push(
				...nodes.map(({html, failureSummary}) => `${colorScheme} ${id}: ${html} ${failureSummary}`),
			);
	}

	return findings;
}
