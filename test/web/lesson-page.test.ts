import {describe, expect} from '@jest/globals';
import type {Page} from 'playwright-core';
import {Random} from '../../source/simulation/random.ts';
import {challenges} from '../../web/lesson/challenges.ts';
import type {Move} from '../../web/lesson/moves.ts';
import {chapters} from '../../web/lesson/story.ts';
import {
	accessibilityFindings,
	layoutFaults,
	pageAddress,
	slowMs,
	startBrowser,
	testInBrowser,
	uprightPhone,
	waitForScreen,
} from './browser.ts';

const open = startBrowser();
const press = (page: Page, name: string | RegExp) => page.getByRole('button', {name}).first().click();
const captionOf = (page: Page) => page.locator('#caption').textContent();
const decidedValues = async (page: Page) =>
	[...new Set(await page.locator('.decided .value').allTextContents())].sort();

/** Returns the accessible name of the button that plays a move of a solution. */
function buttonOf(move: Move): RegExp {
	if (move.type === 'deliver') return new RegExp(`^Deliver ${move.kind} .*r${move.from} to r${move.to}$`);
	if (move.type === 'propose') return new RegExp(`^r${move.replica}: Propose ${move.value}`);
	if (move.type === 'elect') return new RegExp(`^r${move.replica}: Start view`);
	if (move.type === 'restart') return new RegExp(`^r${move.replica}: Restart`);
	throw new Error(`no button plays ${move.type}`);
}

describe('the story in a browser', () => {
	testInBrowser(
		'fits an upright phone at every step, and ends in the real chat',
		async () => {
			const page = await open(pageAddress, uprightPhone);
			for (const [chapter, {steps}] of chapters.entries())
				for (const step of steps.keys()) {
					await page.keyboard.press('ArrowRight');
					await page.getByText(`Chapter ${chapter + 1} · step ${step + 1} `).waitFor({state: 'attached'});
					expect([page.url(), await layoutFaults(page)]).toEqual([page.url(), []]);
					expect(await page.evaluate('document.documentElement.scrollHeight')).toBe(uprightPhone.height);
				}

			await press(page, 'The real chat');
			await waitForScreen(page, 'leader r0');
		},
		slowMs,
	);

	testInBrowser(
		'opens a step by its address, and goes back with a remote or a button',
		async () => {
			const page = await open(`${pageAddress}#promises/4`);
			const refusal = page.getByText('refused: promised 1');
			await refusal.waitFor();
			await page.keyboard.press('PageUp');
			await refusal.waitFor({state: 'detached'});
			await page.keyboard.press('PageDown');
			await refusal.waitFor();
			await press(page, 'Back');
			await page.waitForURL(/#promises\/3$/);
			await page.goto(`${pageAddress}#no-such-chapter`);
			await page.getByText('Can you break Paxos?').waitFor();
		},
		slowMs,
	);

	testInBrowser(
		'returns from the real chat with a remote, unless the chat has been used',
		async () => {
			const page = await open(`${pageAddress}#chat`);
			await waitForScreen(page, 'leader r0');
			await page.keyboard.press('PageDown');
			await page.keyboard.press('PageUp');
			await page.getByRole('button', {name: 'The real chat'}).waitFor();
			await page.keyboard.press('PageDown');
			await waitForScreen(page, 'leader r0');
			await page.keyboard.type('my draft');
			await page.keyboard.press('PageUp');
			expect(await page.evaluate('location.hash')).toBe('#chat');
			await waitForScreen(page, 'my draft');
		},
		slowMs,
	);
});

describe('the challenges in a browser', () => {
	testInBrowser(
		'each solution decides two values, and one with the rule on',
		async () => {
			const page = await open(`${pageAddress}#challenge/1`, uprightPhone);
			for (const {title, solution} of challenges.slice(0, 5)) {
				await page.getByRole('heading', {name: title}).waitFor();
				for (const move of solution) {
					await press(page, buttonOf(move));
					expect(await layoutFaults(page)).toEqual([]);
				}

				expect(await captionOf(page)).toContain('You broke it');
				expect(await decidedValues(page)).toEqual(['A', 'B']);
				await press(page, 'Compare logs');
				expect(await captionOf(page)).toContain('invariant violated: agreement');
				await press(page, 'Replay, rule on');
				expect(await decidedValues(page)).toHaveLength(1);
				await press(page, 'Next challenge');
			}

			await press(page, 'Hint');
			await press(page, 'Solution');
			expect(await captionOf(page)).toContain('There is no solution');
		},
		slowMs,
	);

	testInBrowser(
		'steps through a solution, and undoes a move',
		async () => {
			const page = await open(`${pageAddress}#challenge/1`);
			await press(page, 'Hint');
			await press(page, 'Solution');
			for (const _ of challenges[0]!.solution.slice(1)) await press(page, 'Next move');
			expect(await decidedValues(page)).toEqual(['A', 'B']);
			await page.keyboard.press('ArrowLeft');
			expect(await decidedValues(page)).toEqual(['A']);
		},
		slowMs,
	);

	testInBrowser(
		'survives random clicks',
		async () => {
			const random = new Random(1);
			for (const number of challenges.keys()) {
				const page = await open(`${pageAddress}#challenge/${number + 1}`);
				await page.getByText('Hint').waitFor();
				const choices = Array.from({length: 50}, () => random.next());
				// The test fails on any error that the page reports.
				await page.evaluate(`for (const choice of ${JSON.stringify(choices)}) {
				const buttons = document.querySelectorAll('#diagram button, #controls button:enabled');
				buttons[Math.floor(choice * buttons.length)].click();
			}`);
				expect(await page.locator('.lane').count()).toBe(3);
			}
		},
		slowMs,
	);
});

testInBrowser(
	'axe-core finds nothing in the story and the challenges, in light and dark',
	async () => {
		const story = await open(`${pageAddress}#holes/4`);
		await story.getByText('Why not just skip').waitFor();
		expect(await accessibilityFindings(story)).toEqual([]);
		const challenge = await open(`${pageAddress}#challenge/4`, uprightPhone);
		for (const move of challenges[3]!.solution.slice(0, 5)) await press(challenge, buttonOf(move));
		expect(await accessibilityFindings(challenge)).toEqual([]);
	},
	slowMs,
);
