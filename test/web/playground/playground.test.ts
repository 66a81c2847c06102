import {execFileSync} from 'node:child_process';
import {hash} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import type {Page} from 'playwright-core';
import {tour} from '../../../source/demo/tour.ts';
import {root} from '../../source-files.ts';
import {
	accessibilityFindings,
	layoutFaults,
	slowMs,
	startBrowser,
	testInBrowser,
	uprightPhone,
	waitForScreen,
	waitWhileSimulating,
	write,
} from '../browser.ts';

/** The address that `paxos-chat playground` prints. */
const printedAddress = execFileSync(process.execPath, [join(root, 'cli/bin.js'), 'playground'], {
	encoding: 'utf8',
}).trim();
const address = `${printedAddress}#chat`;
const phone = {width: 844, height: 390};

/** Returns an address with a valid checksum for arbitrary content. */
function forgeLink(content: unknown): string {
	const text = Buffer.from(JSON.stringify(content))
		.toString('base64')
		.replaceAll('+', '-')
		.replaceAll('/', '_');
	return `${printedAddress}#1.${hash('sha256', text).slice(0, 8)}.${text.replace(/=+$/, '')}`;
}

test('the page is one small file that loads nothing', () => {
	const page = readFileSync(new URL(printedAddress), 'utf8');
	expect(page.length).toBeLessThan(900 * 1024);
	expect(page).toContain("default-src 'none'; script-src 'sha256-");
	expect(page.slice(0, page.indexOf('<script'))).not.toMatch(/\bsrc=|<link|url\(|@import/);
});

describe('the playground in a browser', () => {
	const open = startBrowser();
	/** By default, the page slows down 80-fold whenever something happens. */
	const openAtFullSpeed = async (size?: typeof phone) => {
		const page = await open(address, size);
		await page.locator('#speed').selectOption('1×');
		// Wait for the cluster to settle, or a fault would be refused or ask for a different confirmation.
		await waitForScreen(page, 'leader r0');
		await page.locator('.lane').nth(2).filter({hasText: 'applied 2'}).waitFor();
		return page;
	};
	const screenOf = (page: Page) => page.locator('.screen').textContent();
	/** Returns the link to the current state, which includes the hashes of all logs. */
	const share = async (page: Page) => {
		await page.getByText('Copy link').click();
		return page.url();
	};
	/** Whether the caption can be read without scrolling. */
	const hasWholeCaption = (page: Page) => page.evaluate('caption.scrollHeight <= caption.clientHeight');
	const logIn = (url: string): string =>
		JSON.parse(Buffer.from(url.split('.').at(-1)!, 'base64url').toString()).log;

	testInBrowser(
		'copies a message without its fences, and its own link unchanged',
		async () => {
			const page = await openAtFullSpeed();
			await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
			const clipboard = () => page.evaluate<string>('navigator.clipboard.readText()');
			await page.locator('.screen').click();
			await page.keyboard.type('```');
			await page.keyboard.press('Alt+Enter');
			await write(page, 'cat notes');
			await waitForScreen(page, '#1');
			await write(page, '/copy');
			await waitForScreen(page, 'copied 1 line');
			expect(await clipboard()).toBe('cat notes');
			const link = await share(page);
			await waitForScreen(page, 'copied a link');
			expect(await clipboard()).toBe(link);
		},
		slowMs,
	);

	testInBrowser(
		'passes the cases of the assignment, and a link reproduces the same logs',
		async () => {
			const page = await open(address);
			expect(await hasWholeCaption(page)).toBe(true);
			await page.locator('#speed').selectOption('1×');
			for (const {title} of tour) {
				await page.locator('#run').selectOption(title);
				const proceed = page.getByText('Continue →');
				const result = page.locator('#caption b').filter({hasText: /PASS|FAIL/});
				for (;;) {
					await waitWhileSimulating(proceed.or(result).first());
					expect(await hasWholeCaption(page)).toBe(true);
					if (await result.isVisible()) break;
					await proceed.click();
				}

				expect(await page.locator('#caption').textContent()).toContain('PASS');
				const url = await share(page);
				const other = await open(url);
				await waitWhileSimulating(other.getByText('This is the state after'));
				expect(await other.locator('#caption').textContent()).not.toContain('differs');
				expect(logIn(await share(other))).toBe(logIn(url));
				await other.context().close();
			}
		},
		5 * slowMs,
	);

	testInBrowser(
		'replays messages and faults from a link, and rejects damaged or forged links',
		async () => {
			const page = await openAtFullSpeed();
			await write(page, 'first');
			await waitForScreen(page, 'decided #1');
			await page.getByLabel('r0: Kill').click();
			await waitForScreen(page, 'leader r1');
			await write(page, '<img src=x onerror=alert(1)>');
			await waitForScreen(page, 'decided #2');
			await write(page, '/topic with a target');
			await waitForScreen(page, 'decided #3');
			await write(page, '/ignore nobody');
			await waitForScreen(page, 'cannot ignore nobody');
			const url = await share(page);
			const other = await open(url);
			await other.getByText('This is the state after').waitFor();
			expect(await screenOf(other)).toContain('<img src=x onerror=alert(1)>');
			expect(await other.locator('img').count()).toBe(0);
			expect(logIn(await share(other))).toBe(logIn(url));

			const actions = [[5, {type: 'fault', fault: {kind: 'restart', ids: [4]}}]];
			const restartOfUnknownReplica = {
				script: {seed: 1, replicas: 3, scenario: null, actions},
				atMs: 10,
				log: '',
			};
			for (const [damaged, reason] of [
				[url.slice(0, -5), 'is incomplete'],
				[
					forgeLink({script: {seed: 1, replicas: 3, scenario: 99, actions: 5}}),
					'does not describe a valid run',
				],
				[forgeLink(restartOfUnknownReplica), 'does not describe a valid run'],
				[url.replace('#1.', '#999.'), 'another version'],
			] as const) {
				await other.goto('about:blank');
				await other.goto(damaged);
				await other.getByText(reason).waitFor();
				await waitForScreen(other, 'leader r0');
			}
		},
		slowMs,
	);

	testInBrowser(
		'replays an outage with its true length',
		async () => {
			const actions = [
				[2000, {type: 'fault', fault: {kind: 'kill', ids: [1, 2]}}],
				[3000, {type: 'say', text: 'anyone?'}],
				[7000, {type: 'fault', fault: {kind: 'restart', ids: [1, 2]}}],
			];
			const script = {seed: 1, replicas: 3, scenario: null, actions};
			const page = await open(forgeLink({script, atMs: 20_000, log: ''}));
			await page.getByText('This is the state after').waitFor();
			await page.getByRole('button', {name: 'Chat', exact: true}).click();
			expect(await screenOf(page)).toMatch(/unavailable for [45](?:\.\d)?.?s/);
		},
		slowMs,
	);

	/** Pauses, sends a message, and steps until the leader's two `accept` messages are in flight. */
	const pauseInMidRound = async (page: Page) => {
		await page.keyboard.press('F8');
		await page.locator('#play').getByText('Play').waitFor();
		await write(page, 'slow');
		while ((await page.getByLabel(/^Hold accept slow/).count()) < 2) await step(page);
	};
	const step = (page: Page) => page.evaluate('document.querySelector("#step").onclick()');

	testInBrowser(
		'formats a message, and links only to addresses that it shows',
		async () => {
			const page = await openAtFullSpeed();
			await write(page, '*see* https://a.example/b [x](javascript:alert(1)) :tada:');
			await waitForScreen(page, '✓ *see*');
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
		'holds, drops and releases messages',
		async () => {
			const page = await openAtFullSpeed();
			await pauseInMidRound(page);
			for (const to of [1, 2]) await page.getByLabel(new RegExp(`^Hold accept slow.*to r${to}$`)).click();
			await page.getByLabel(/^Drop accept slow.*to r1$/).click();
			await page.locator('li.lost').waitFor();
			expect(await screenOf(page)).toContain('sent to r0');
			await page.getByLabel(/^Release accept slow.*to r2$/).click();
			await page.keyboard.press('F8');
			await waitForScreen(page, 'decided #1');
		},
		slowMs,
	);

	testInBrowser(
		'kills a replica at the click, even in the middle of a round',
		async () => {
			const page = await openAtFullSpeed();
			await pauseInMidRound(page);
			// The clock shows the last step only from the next frame on.
			await page.evaluate('document.querySelector("#time").textContent = ""');
			const time = await page.locator('#time:not(:empty)').textContent();
			await page.getByLabel('r0: Kill').click();
			await page.getByLabel('r0: Restart').waitFor();
			await waitForScreen(page, 'up 2/3');
			expect(await page.locator('#time').textContent()).toBe(time);
		},
		slowMs,
	);

	testInBrowser(
		'marks a message as chosen before any replica learns it',
		async () => {
			const page = await openAtFullSpeed();
			await pauseInMidRound(page);
			await page.getByLabel(/^Hold accept slow.*to r2$/).click();
			await page.getByLabel(/^Drop accept slow.*to r2$/).click();
			const events = page.locator('.chosen, .learned').filter({hasText: 'slow'});
			while ((await events.count()) < 2) await step(page);
			const [first, second] = await events.allTextContents();
			expect(first).toMatch(/^slow is chosen.*r0 and r1 accepted it in.view.0$/);
			expect(second).toContain('learned slow');
		},
		slowMs,
	);

	testInBrowser(
		'abandons a case when the number of replicas changes',
		async () => {
			const page = await openAtFullSpeed();
			await page.locator('#run').selectOption('Case 2: the leader crashes');
			await page.getByText('Continue →').waitFor();
			await page.locator('#run').focus();
			await page.locator('#run').dispatchEvent('pointerdown', {pointerType: 'mouse'});
			await page.locator('#run').selectOption('Chat on 5 replicas');
			await waitForScreen(page, 'up 5/5');
			expect(await page.evaluate('document.activeElement.ariaLabel')).toBe('Terminal input');
			expect(await page.locator('#caption h2').textContent()).toBe('The real chat');
			expect(await page.getByText('Continue →').count()).toBe(0);
		},
		slowMs,
	);

	testInBrowser(
		'explains the election while the hole is open, then shows the promise without that slot',
		async () => {
			const page = await openAtFullSpeed();
			await page.locator('#run').selectOption('Case 4: a skipped slot');
			for (let caption = 0; caption < 3; caption++) {
				await waitWhileSimulating(page.getByText('Continue →'));
				await page.getByText('Continue →').click();
			}

			await page.getByText('will answer with a promise').waitFor();
			// The leader must still be up at this caption: real replicas do not pause, and would fill the hole
			// without it.
			await waitForScreen(page, 'leader r0 up 3/3');
			const [, hole] = /for slot (\d+)/.exec((await page.locator('#caption').textContent())!)!;
			const promise = page.locator('.label').filter({hasText: 'promise · view 1'}).first();
			while (!(await promise.isVisible())) await step(page);
			expect(await promise.textContent()).toMatch(new RegExp(`slots? ${Number(hole) + 1}(?!\\d)`));
		},
		slowMs,
	);

	testInBrowser(
		'shows the progress of a long replay, which can be stopped',
		async () => {
			const script = {seed: 1, replicas: 3, scenario: null, actions: []};
			const page = await open(forgeLink({script, atMs: 600_000, log: ''}));
			await page.getByText(/replaying [1-9]\d?%/).waitFor();
			await page.getByText('Stop replaying').click();
			await page.getByRole('heading', {name: 'The real chat'}).waitFor();
		},
		slowMs,
	);

	testInBrowser(
		'fits an upright phone, where one set of tabs reaches every screen',
		async () => {
			const page = await openAtFullSpeed(uprightPhone);
			expect(await page.evaluate('document.documentElement.scrollHeight')).toBe(uprightPhone.height);
			expect(await hasWholeCaption(page)).toBe(true);
			for (const [name, text] of Object.entries({
				Log: 'latest slot',
				Monitor: 'HASH',
				Events: 'start',
			})) {
				await page.getByRole('button', {name, exact: true}).click();
				await waitForScreen(page, text);
				expect(await page.getByRole('button', {pressed: true}).textContent()).toBe(name);
				expect(await page.locator('.screen .spread').textContent()).not.toContain(name);
			}

			expect(await accessibilityFindings(page)).toEqual([]);
			await page.locator('#run').selectOption('Chat on 5 replicas');
			await page
				.getByText(/learned.*3.of.5/)
				.first()
				.waitFor();
			expect(await layoutFaults(page)).toEqual([]);
		},
		slowMs,
	);

	testInBrowser(
		'leaves the browser its shortcuts, and grows with its zoom',
		async () => {
			const page = await openAtFullSpeed();
			await page.evaluate(`window.taken = [];
			addEventListener('keydown', event => event.defaultPrevented && taken.push(event.key))`);
			for (const key of ['Equal', 'Minus', '0', 'f', 'l', 'w', 'g'])
				await page.keyboard.press(`Control+${key}`);
			expect(await page.evaluate('taken')).toEqual(['g']);

			const fontSize = () => page.evaluate<number>('Number.parseFloat(getComputedStyle(terminal).fontSize)');
			const before = await fontSize();
			// Emulate 125% browser zoom, at which the window holds fewer, larger CSS pixels.
			await page.setViewportSize({width: 1280 / 1.25, height: 800 / 1.25});
			expect(1.25 * (await fontSize())).toBeGreaterThan(1.1 * before);
		},
		slowMs,
	);

	testInBrowser(
		'works with the keyboard alone, on a phone in landscape',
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
