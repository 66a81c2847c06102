import {expect} from '@jest/globals';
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

testInBrowser(
	'a double click plays one move, and turns two pages',
	async () => {
		const page = await open(`${pageAddress}#challenge/1`);
		await button(page, /Propose A/).dblclick();
		expect(new URL(page.url()).hash).toBe('#challenge/1/p0');
		await button(page, /^Deliver/).dblclick();
		expect(new URL(page.url()).hash.split('-')).toHaveLength(2);
		await page.getByRole('link', {name: 'Story'}).click();
		await button(page, 'Start →').click();
		await button(page, 'Next →').dblclick();
		await page.getByText('Chapter 1 · step 3').or(page.getByText('Chapter 2 · step 1')).waitFor();
	},
	slowMs,
);

testInBrowser(
	"the solution neither becomes the student's run, nor does a second Enter reset that",
	async () => {
		const address = `${pageAddress}#challenge/1/p0-e1`;
		const page = await open(address, smallPhone);
		await button(page, '← Undo').tap();
		expect(await page.getByText('Earlier runs').count()).toBe(0);
		await page.keyboard.press('ArrowRight');
		await button(page, 'Hint').click();
		await button(page, 'Solution').click();
		expect(await page.locator('#lane-actions button, #history button').count()).toBe(0);
		for (let move = 0; move < 30; move++) await page.keyboard.press('ArrowRight');
		await page.getByText('This run breaks it.').waitFor();
		await button(page, 'Your run').focus();
		await page.keyboard.press('Enter');
		await page.keyboard.press('Enter');
		expect(page.url()).toBe(address);
	},
	slowMs,
);

testInBrowser(
	'Story leads back to the place, and a replayed chat stops asking for Play once it runs',
	async () => {
		const page = await open(pageAddress);
		await button(page, 'Start →').click();
		await button(page, 'Next →').click();
		const place = page.url();
		await page.getByRole('link', {name: 'Real chat', exact: true}).click();
		await page.locator('#speed').selectOption('1×');
		await page.locator('.screen').click();
		await write(page, 'hello');
		await waitForScreen(page, '✓');
		await page.reload();
		await page.getByText('Press Play to continue').waitFor();
		await page.locator('#play').click();
		await page.getByText('The run goes on').waitFor();
		await page.getByRole('link', {name: 'Story'}).click();
		await page.waitForURL(place);
	},
	slowMs,
);
