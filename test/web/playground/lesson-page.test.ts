import {describe, expect} from '@jest/globals';
import type {Page} from 'playwright-core';
import {Random} from '../../../source/simulation/random.ts';
import {challenges} from '../../../web/playground/lesson/challenges.ts';
import type {Move} from '../../../web/playground/lesson/moves.ts';
import {encodeRun} from '../../../web/playground/lesson/run-address.ts';
import {chapters} from '../../../web/playground/lesson/story.ts';
import {
	accessibilityFindings,
	layoutFaults,
	pageAddress,
	slowMs,
	smallPhone,
	startBrowser,
	testInBrowser,
	uprightPhone,
	waitForScreen,
} from '../browser.ts';

const open = startBrowser();
const press = (page: Page, name: string | RegExp) => page.getByRole('button', {name}).first().click();
const captionOf = (page: Page) => page.locator('#caption').textContent();
const chosenValues = async (page: Page) =>
	[...new Set(await page.locator('.chosen .value').allTextContents())].sort();

/** Whether the last event of the diagram is in view, below the replicas' cards. */
const showsLastEvent = (page: Page) =>
	page.evaluate(`{
		const {top, bottom} = [...document.querySelectorAll('#history li:not(.in-flight)')].at(-1).getBoundingClientRect();
		const cards = document.querySelector('#replica-cards').getBoundingClientRect();
		top >= cards.bottom - 2 && bottom <= diagram.getBoundingClientRect().bottom + 2;
	}`);

/** The terms of the story. A step explains a term by printing it in bold. */
const terms =
	'value consensus replica leader follower propos accept vote majorit chosen learn view candidate prepare promise report slot log hole timeout'.split(
		' ',
	);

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
					expect([page.url(), await page.evaluate('caption.scrollHeight - caption.clientHeight')]).toEqual([
						page.url(),
						0,
					]);
				}

			await press(page, 'The real chat');
			await waitForScreen(page, 'leader r0');
		},
		slowMs,
	);

	testInBrowser(
		'offers the rest of each step that a small phone cuts off',
		async () => {
			const page = await open(pageAddress, smallPhone);
			const more = page.getByRole('button', {name: 'More ↓'});
			const isCutOff = () =>
				page.evaluate(
					'caption.lastChild.getBoundingClientRect().bottom > caption.getBoundingClientRect().bottom + 3',
				);
			let taps = 0;
			for (const [chapter, {steps}] of chapters.entries())
				for (const step of steps.keys()) {
					// Two quick taps would be a double tap, which does not press a button that has replaced another.
					await page.locator('#controls .primary').click();
					await page.getByText(`Chapter ${chapter + 1} · step ${step + 1} `).waitFor({state: 'attached'});
					for (; await isCutOff(); taps++) await more.tap();
					await more.waitFor({state: 'hidden'});
				}

			expect(taps).toBeGreaterThan(0);
		},
		slowMs,
	);

	testInBrowser(
		'returns to the previous step with the Back button of the browser',
		async () => {
			const page = await open(`${pageAddress}#promises/2`);
			await press(page, 'Next');
			await page.getByText('step 3 of').waitFor();
			await page.goBack();
			expect(page.url()).toBe(`${pageAddress}#promises/2`);
			await page.getByText('step 2 of').waitFor();
		},
		slowMs,
	);

	testInBrowser(
		'starts with an empty diagram, and uses no term before it is explained',
		async () => {
			const page = await open(pageAddress);
			const paper = page.getByRole('link', {name: 'Paxos Made Simple'});
			expect(await paper.getAttribute('href')).toMatch(/paxos-simple\.pdf$/);
			expect(await page.locator('#history li').count()).toBe(0);
			const unexplained = new Set(terms);
			const termsIn = async (selector: string) => {
				const text = (await page.locator(selector).allInnerTexts()).join(' ');
				return [...unexplained].filter(term => new RegExp(`\\b${term}`, 'i').test(text));
			};
			expect(await termsIn('#caption, #diagram')).toEqual([]);
			for (const [chapter, {steps}] of chapters.entries())
				for (const step of steps.keys()) {
					await page.keyboard.press('ArrowRight');
					await page.getByText(`Chapter ${chapter + 1} · step ${step + 1} `).waitFor();
					for (const term of await termsIn('#caption strong')) unexplained.delete(term);
					expect([page.url(), await termsIn('#caption p, #diagram')]).toEqual([page.url(), []]);
				}

			expect([...unexplained]).toEqual([]);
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
		'each solution wins on a phone with its last move in view, and its replay chooses one value',
		async () => {
			const page = await open(`${pageAddress}#challenge/1`, uprightPhone);
			for (const {title, solution, goal} of challenges) {
				await page.getByRole('heading', {name: title}).waitFor();
				for (const move of solution) {
					await press(page, buttonOf(move));
					expect([page.url(), await layoutFaults(page), await showsLastEvent(page)]).toEqual([
						page.url(),
						[],
						true,
					]);
				}

				expect(await captionOf(page)).toContain(goal === 'stall' ? 'You stalled it' : 'You broke it');
				if (goal === 'stall') expect(await chosenValues(page)).toEqual([]);
				const moral = await page.locator('.lead').textContent();
				await press(page, goal === 'stall' ? 'Leave it alone' : 'Replay, rule on');
				expect(await chosenValues(page)).toHaveLength(1);
				expect(await captionOf(page)).not.toContain(moral);
				await press(page, /Next challenge|The real chat/);
			}

			await waitForScreen(page, 'leader r0');
		},
		slowMs,
	);

	testInBrowser(
		'is won when two values are chosen, and says who knows what',
		async () => {
			const page = await open(`${pageAddress}#challenge/2`);
			for (const move of [
				/Propose A/,
				/Deliver accept A.*to r2/,
				/Drop accepted A/,
				/Start view 1/,
				/Deliver prepare.*to r2/,
				/Deliver promise/,
				/Propose B/,
				/Deliver accept B.*to r2/,
			]) {
				expect(await captionOf(page)).not.toContain('You broke it');
				await press(page, move);
			}

			expect(await chosenValues(page)).toEqual(['A', 'B']);
			expect(await captionOf(page)).toContain('B was chosen in view 1, but no replica knows.');
			await press(page, /Deliver accepted B/);
			expect(await page.locator('.outcome').textContent()).toBe(
				'You broke it.\nA was chosen in view 0, but no replica knows.\nB was chosen in view 1, and r1 learned it.',
			);
		},
		slowMs,
	);

	testInBrowser(
		'steps through a solution, lets the core notice the disagreement, and undoes moves',
		async () => {
			const page = await open(`${pageAddress}#challenge/1`);
			await press(page, 'Hint');
			await press(page, 'Solution');
			for (const _ of challenges[0]!.solution.slice(1)) await press(page, 'Next move');
			await press(page, 'Compare logs');
			expect(await captionOf(page)).toContain('invariant violated: agreement');
			await press(page, 'Undo');
			expect(await page.locator('.learned .value').allTextContents()).toEqual(['A', 'B']);
			await page.keyboard.press('ArrowLeft');
			expect(await page.locator('.learned .value').allTextContents()).toEqual(['A']);
		},
		slowMs,
	);

	testInBrowser(
		'says how many messages in flight are out of view, and scrolls to them',
		async () => {
			const run = encodeRun(challenges[4]!.solution.slice(0, -1));
			const page = await open(`${pageAddress}#challenge/5/${run}`, uprightPhone);
			await press(page, /^\d more in flight/);
			await page.getByText('more in flight').waitFor({state: 'hidden'});
		},
		slowMs,
	);

	testInBrowser(
		'replays a run from its address, and rejects a forged or overlong one in one line',
		async () => {
			const {solution} = challenges[3]!;
			const student = await open(`${pageAddress}#challenge/4`);
			for (const move of solution) await press(student, buttonOf(move));
			await student.context().grantPermissions(['clipboard-read', 'clipboard-write']);
			await press(student, 'Copy link');
			await student.getByText('Link copied').waitFor();
			const address = await student.evaluate<string>('navigator.clipboard.readText()');
			const lecturer = await open(address);
			await press(lecturer, 'Watch again');
			for (const _ of solution.slice(1)) await press(lecturer, 'Next move');
			expect(await captionOf(lecturer)).toContain('This run breaks it');
			// A run that is only watched has no buttons in its diagram.
			expect(await lecturer.locator('#history').textContent()).toBe(
				(await student.locator('#history').textContent())!.replaceAll('Deliver✓Drop✕', ''),
			);

			for (const [rejected, reason] of [
				// With every rule on, r2 sends no vote for A, so there is none to deliver.
				[`${address.replace('/4/', '/6/')}-d2b20v0`, 'its move 9 is not possible'],
				[address + '-r1'.repeat(100_000), 'too long'],
			] as const) {
				await lecturer.goto(rejected);
				await lecturer.locator('.outcome').filter({hasText: reason}).waitFor();
				expect(await lecturer.locator('#history li').count()).toBe(0);
			}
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
		const {solution} = challenges[4]!;
		for (const fragment of [
			'story',
			'progress/7',
			`challenge/5/${encodeRun(solution.slice(0, -1))}`,
			`challenge/5/${encodeRun(solution)}`,
		]) {
			const page = await open(`${pageAddress}#${fragment}`, uprightPhone);
			await page.locator('#caption h2').waitFor();
			expect([fragment, await accessibilityFindings(page)]).toEqual([fragment, []]);
		}
	},
	slowMs,
);
