import {execFileSync} from 'node:child_process';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import type {Page} from 'playwright-core';
import {tour} from '../../source/demo/tour.ts';
import {root} from '../source-files.ts';
import {testWithTools} from '../support/tools.ts';
import {slowMs, startBrowser, waitForScreen, write} from './browser.ts';

/** What the command prints. */
const address = execFileSync(process.execPath, [join(root, 'cli/bin.js'), 'playground'], {
	encoding: 'utf8',
}).trim();
const phone = {width: 844, height: 390};
const testInBrowser = testWithTools(['chromium']);

test('is one small file that loads nothing', () => {
	const page = readFileSync(new URL(address), 'utf8');
	expect(page.length).toBeLessThan(750_000);
	expect(page).toContain("default-src 'none'; script-src 'sha256-");
	expect(page.slice(0, page.indexOf('<script'))).not.toMatch(/\b(?:src|href)=|url\(|@import/);
});

describe('the playground in a browser', () => {
	const open = startBrowser();
	/** By itself the page is 80 times as slow while something happens. */
	const openAtFullSpeed = async (size?: typeof phone) => {
		const page = await open(address, size);
		await page.locator('#speed').selectOption('1×');
		// Before that, a fault is refused, or its question changes.
		await waitForScreen(page, 'leader r0 up 3/3');
		return page;
	};
	const screenOf = (page: Page) => page.locator('.screen').textContent();
	/** The address that leads to the present state. It names the hashes of all logs. */
	const share = async (page: Page) => {
		await page.getByText('Link to this').click();
		return page.url();
	};
	/** Nobody scrolls to read. */
	const hasWholeCaption = (page: Page) => page.evaluate('caption.scrollHeight <= caption.clientHeight');
	const logIn = (url: string): string =>
		JSON.parse(Buffer.from(url.split('.').at(-1)!, 'base64url').toString()).log;

	testInBrowser(
		'plays the cases of the assignment, and a seed always leads to the same logs',
		async () => {
			const page = await open(address);
			expect(await hasWholeCaption(page)).toBe(true);
			await page.locator('#speed').selectOption('1×');
			for (const {title} of tour) {
				await page.getByText('Cases', {exact: true}).click();
				await page.getByRole('button', {name: title}).click();
				const goOn = page.getByText('Go on ▸');
				const result = page.locator('#caption b').filter({hasText: /PASS|FAIL/});
				for (;;) {
					await goOn.or(result).first().waitFor();
					expect(await hasWholeCaption(page)).toBe(true);
					if (await result.isVisible()) break;
					await goOn.click();
				}

				expect(await page.locator('#caption').textContent()).toContain('PASS');
				const url = await share(page);
				const other = await open(url);
				await other.getByText('This is what was there').waitFor();
				expect(await other.locator('#caption').textContent()).not.toContain('differs');
				expect(logIn(await share(other))).toBe(logIn(url));
				await other.context().close();
			}
		},
		5 * slowMs,
	);

	testInBrowser(
		'repeats behind a link what somebody has written and broken',
		async () => {
			const page = await openAtFullSpeed();
			await write(page, 'first');
			await waitForScreen(page, 'decided #1');
			await page.getByTitle('Kill r0').click();
			await waitForScreen(page, 'leader r1');
			await write(page, '<img src=x onerror=alert(1)>');
			await waitForScreen(page, 'decided #2');
			const url = await share(page);
			const other = await open(url);
			await other.getByText('This is what was there').waitFor();
			expect(await screenOf(other)).toContain('<img src=x onerror=alert(1)>');
			expect(await other.locator('img').count()).toBe(0);
			expect(logIn(await share(other))).toBe(logIn(url));

			for (const [damaged, reason] of [
				[url.slice(0, -5), 'not complete'],
				[url.replace('#1.', '#999.'), 'another version'],
			] as const) {
				await other.goto(damaged);
				await other.getByText(reason).waitFor();
				await waitForScreen(other, 'leader r0');
			}
		},
		slowMs,
	);

	testInBrowser(
		'formats a message, and links only to addresses that it shows',
		async () => {
			const page = await openAtFullSpeed();
			await write(page, '*see* https://a.example/b [x](javascript:alert(1)) :tada:');
			await waitForScreen(page, 'decided #1');
			const link = page.locator('.screen a');
			expect(await link.allTextContents()).toEqual(['https://a.example/b']);
			expect(await link.getAttribute('href')).toBe('https://a.example/b');
			expect(await link.getAttribute('rel')).toBe('noopener noreferrer');
			expect(await page.locator('.screen .italic').textContent()).toBe('see');
			expect(await screenOf(page)).toContain('🎉');
		},
		slowMs,
	);

	testInBrowser(
		'holds messages back, and loses them',
		async () => {
			const page = await openAtFullSpeed();
			await write(page, 'first');
			await waitForScreen(page, 'decided #1');
			// Time stands still while this test looks for messages.
			await page.keyboard.press('F8');
			await page.getByText('▶ Go on').waitFor();
			await write(page, 'held');
			// Without the votes of both others, nothing is decided.
			for (let step = 0; (await page.locator('[data-type=accept]').count()) < 2; step++) {
				expect(step).toBeLessThan(50);
				const time = page.locator('#time');
				const before = (await time.textContent())!;
				await page.keyboard.press('F9');
				// Two steps may be at the same time.
				await time
					.filter({hasNotText: before})
					.waitFor({timeout: 1000})
					.catch(() => {});
			}

			const held = page.locator('[data-held]');
			for (const count of [1, 2]) {
				await page.locator('[data-type=accept]:not([data-held]) button').first().press('Enter');
				await held.nth(count - 1).waitFor();
			}

			await held.getByTitle('Lose it').first().press('Enter');
			await held.nth(1).waitFor({state: 'detached'});
			expect(await screenOf(page)).toContain('sent to r0');
			await held.getByTitle('Let it go on').press('Enter');
			await page.keyboard.press('F8');
			await waitForScreen(page, 'decided #2');
		},
		slowMs,
	);

	testInBrowser(
		'shows on a phone the dead leader and the hole, and step by step the promise without that slot',
		async () => {
			const page = await openAtFullSpeed(phone);
			await page.getByRole('button', {name: 'a skipped slot'}).click();
			for (let caption = 0; caption < 2; caption++) await page.getByText('Go on ▸').click();
			await waitForScreen(page, 'up 2/3');
			const [, hole] = /hole at (\d+)/.exec((await screenOf(page))!)!;
			// This screen has no cursor.
			await page.setViewportSize({width: 800, height: 390});
			// The next step may begin before a test could look.
			await page.evaluate(`new MutationObserver(() => {
				window.promised ??= document.querySelector('[data-type=promise]')?.textContent;
			}).observe(network, {childList: true})`);
			while (!(await page.evaluate('window.promised'))) await page.locator('#step').click();
			expect(await page.evaluate('promised')).toMatch(new RegExp(`^promise ${Number(hole) + 1}(?!\\d)`));
		},
		slowMs,
	);

	testInBrowser(
		'works with the keyboard alone, and on a phone in landscape',
		async () => {
			const page = await openAtFullSpeed(phone);
			await write(page, '/kill 0');
			await page.keyboard.press('ArrowRight');
			await page.keyboard.press('Enter');
			await waitForScreen(page, 'leader r1');
			await page.keyboard.press('F6');
			expect(await page.evaluate('document.activeElement.id')).toBe('play');
			await page.keyboard.press('F6');
			await write(page, 'still here');
			await waitForScreen(page, 'decided #1');
		},
		slowMs,
	);
});
