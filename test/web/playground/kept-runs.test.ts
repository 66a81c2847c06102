import {describe, expect} from '@jest/globals';
import type {Page} from 'playwright-core';
import {
	pageAddress,
	slowMs,
	smallPhone,
	startBrowser,
	testInBrowser,
	waitForScreen,
	write,
} from '../browser.ts';

const open = startBrowser();
const button = (page: Page, name: string | RegExp) => page.getByRole('button', {name}).first();

describe.each([
	['a mouse', undefined, 'click'],
	['touch', smallPhone, 'tap'],
] as const)('a run of a challenge, with %s', (_, size, press) => {
	const address = `${pageAddress}#challenge/1/p0-e1-d1a12v1`;
	const expectRun = async (page: Page) => {
		await button(page, /^Deliver promise/).waitFor();
		expect(page.url()).toBe(address);
	};
	const reopen = async (page: Page) => {
		const link = page.getByRole('link', {name: '3 moves'});
		if (!(await link.isVisible())) await page.getByText('Earlier runs')[press]();
		await link[press]();
		await expectRun(page);
	};

	testInBrowser(
		'survives a double click on the hint, and the solution',
		async () => {
			const page = await open(address, size);
			await button(page, 'Hint').dblclick();
			expect(await page.locator('.aside').textContent()).toContain('Hint.');
			await button(page, 'Solution')[press]();
			// A further tap here could count as a double tap, which does not press a button that has replaced
			// another.
			await button(page, 'Next move').click();
			expect(page.url()).toBe(address);
			await button(page, 'Your run').dblclick();
			await expectRun(page);

			await button(page, 'Solution').click();
			await button(page, 'Your run').waitFor();
			expect(await button(page, 'r2: Restart').count()).toBe(0);
		},
		slowMs,
	);

	testInBrowser(
		'survives a reset, another move after an undo, and a reload after either',
		async () => {
			const page = await open(address, size);
			for (const names of [['Reset'], ['Undo'], ['Undo', 'r2: Restart', 'r2: Restart']]) {
				for (const name of names) await button(page, name)[press]();
				await page.reload();
				await page.getByText('Earlier runs').waitFor();
				await reopen(page);
			}
		},
		slowMs,
	);

	testInBrowser(
		'continues after a visit to another challenge or section',
		async () => {
			const page = await open(address, size);
			for (const href of ['#challenge/2', '#story', '#chat']) {
				await page.locator(`a[href="${href}"]`).first()[press]();
				await button(page, /^Deliver promise/).waitFor({state: 'detached'});
				if (href === '#chat') await waitForScreen(page, 'leader r0');
				await page.getByRole('link', {name: 'Challenges'})[press]();
				await expectRun(page);
			}
		},
		slowMs,
	);
});

describe('a run of the real chat', () => {
	const say = async (page: Page, text: string) => {
		await page.locator('.screen').click();
		await write(page, text);
		await waitForScreen(page, `✓ ${text}`);
	};
	const openWithMessage = async () => {
		const page = await open(`${pageAddress}#chat`);
		await page.locator('#speed').selectOption('1×');
		await page.locator('.lane').nth(2).filter({hasText: 'applied 2'}).waitFor();
		await say(page, 'first');
		return page;
	};
	const expectRestored = async (page: Page, text: string) => {
		await page.getByText('This is the state after').waitFor();
		await waitForScreen(page, `✓ ${text}`);
	};

	testInBrowser(
		'survives a reload, Back and another entry of the menu, also after its link was copied',
		async () => {
			const page = await openWithMessage();
			await button(page, 'Copy link').click();
			await say(page, 'second');
			await page.reload();
			await expectRestored(page, 'second');

			await page.getByRole('link', {name: 'Story'}).click();
			await page.getByText('Can you break Paxos?').waitFor();
			await page.goBack();
			await expectRestored(page, 'second');

			await page.locator('#run').selectOption('Chat on 5 replicas');
			await waitForScreen(page, 'up 5/5');
			const earlier = await page.locator('optgroup option').allTextContents();
			expect(earlier).toEqual([expect.stringContaining('Chat on 3 replicas: 2 actions')]);
			await page.locator('#run').selectOption({label: earlier[0]!});
			await expectRestored(page, 'second');
		},
		slowMs,
	);
});

testInBrowser(
	'the challenges work in a browser that blocks storage',
	async () => {
		const page = await open(`${pageAddress}#challenge/1/p0`);
		await page.addInitScript(
			`Object.defineProperty(window, 'sessionStorage', {get() { throw new Error('denied'); }})`,
		);
		await page.reload();
		await button(page, 'Reset').click();
		await page.getByRole('link', {name: '1 move'}).click();
		await button(page, /^Deliver accept/).waitFor();
	},
	slowMs,
);
