import {once} from 'node:events';
import {createServer} from 'node:http';
import {describe, expect} from '@jest/globals';
import type {Page} from 'playwright-core';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {chapters} from '../../../web/playground/lesson/story.ts';
import {TestDirectory, waitUntil} from '../../cli/test-process.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {
	accessibilityFindings,
	layoutFaults,
	pageAddress,
	slowMs,
	smallPhone,
	startBrowser,
	testInBrowser,
	waitForScreen,
	write,
} from '../browser.ts';

const open = startBrowser();
const lostConnection = /net::ERR_|status of 403/;
const namedKey = /(?:Ctrl|Alt|Shift)\+/;
const screenOf = (page: Page) => page.locator('.screen').textContent();

/** Starts a chat with more messages than the page gets, the first of them in #quiet and the last in #ops. */
async function start() {
	const directory = await TestDirectory.create(0);
	await directory.start(['cluster']).untilListening();
	const requests = [
		{text: 'old plan', room: '#quiet'},
		...Array.from({length: 100}, () => ({text: 'chatter', room: '#busy'})),
		{text: 'new plan', room: '#quiet'},
		...Array.from({length: 210}, (_, index) => ({text: `line ${index + 1}.`})),
		{text: 'deploy at noon', room: '#ops'},
	];
	const input = requests.map(request => `${JSON.stringify(request)}\n`).join('');
	expect((await directory.run(['--json'], input)).code).toBe(0);
	const [reserved] = await freePorts(1);
	const serve = async (port = reserved) => {
		const web = directory.start(['web', '--listen', `127.0.0.1:${port}`, '--keep-link']);
		await waitUntil(() => web.stdout.includes('\n'), 'the link');
		return web;
	};
	const web = await serve();
	return {directory, serve, web, address: web.stdout.trim()};
}

/** Drags a finger over the terminal, downwards if `pixels` is positive. */
async function swipe(page: Page, pixels: number): Promise<void> {
	const session = await page.context().newCDPSession(page);
	const touch = (type: 'touchStart' | 'touchMove', moved: number) =>
		session.send('Input.dispatchTouchEvent', {type, touchPoints: [{x: 180, y: 300 - pixels / 2 + moved}]});
	await touch('touchStart', 0);
	for (let step = 1; step <= 10; step++) await touch('touchMove', (pixels * step) / 10);
	await session.send('Input.dispatchTouchEvent', {type: 'touchEnd', touchPoints: []});
}

const waitUntilGone = (page: Page, text: string) =>
	page.locator('.screen').filter({hasNotText: text}).waitFor();

testInBrowser(
	'a phone needs no keys, stays in its room while the server freezes and restarts, and is cleared with its link',
	async () => {
		const {address, directory, serve, web} = await start();
		const page = await open(`${address}).`, smallPhone, lostConnection);
		await waitForScreen(page, 'line 210.');
		expect(await screenOf(page)).not.toMatch(namedKey);
		await swipe(page, 200);
		await waitUntilGone(page, 'line 210.');
		await waitForScreen(page, 'line 180.');
		await swipe(page, -240);
		await waitForScreen(page, 'line 210.');
		await page.getByLabel('Room').selectOption('#ops');
		await waitForScreen(page, 'deploy at noon');
		expect(await accessibilityFindings(page)).toEqual([]);

		web.process.kill('SIGSTOP');
		await page.locator('#time').getByText('connection lost').waitFor({timeout: slowMs});
		await waitForScreen(page, 'offline');
		web.process.kill('SIGCONT');
		await waitForScreen(page, 'online');
		await web.stop('SIGTERM');
		await waitForScreen(page, 'offline');
		await directory.run(['--json'], '{"text":"deployed","room":"#ops"}\n');
		await serve();
		await waitForScreen(page, 'deployed');
		const inOtherRoom = {text: 'elsewhere'};
		const long = {text: 'step\n'.repeat(20), room: '#ops'};
		await directory.run(['--json'], `${JSON.stringify(inOtherRoom)}\n${JSON.stringify(long)}\n`);
		await waitForScreen(page, 'more lines (/more)');
		await waitForScreen(page, '/unread');
		expect(await screenOf(page)).not.toMatch(namedKey);

		await directory.run(['revoke', 'web']);
		await page.getByRole('heading', {name: 'This link has ended'}).waitFor();
		expect(await page.locator('main').textContent()).not.toMatch(/deploy|#ops/);
		expect(await page.locator('main :is(button, input, select, textarea):visible').count()).toBe(0);
	},
	2 * slowMs,
);

testInBrowser(
	'an open page gives nothing of use to the next program on the port of its server',
	async () => {
		const {address, serve, web} = await start();
		const link = new URL(address);
		const page = await open(`${address}?utm_source=mail&id=1`, undefined, lostConnection);
		await waitForScreen(page, 'line 210.');
		await web.stop('SIGTERM');

		// The successor passes on the challenge of the restarted server, which has had to take another port.
		const restarted = Promise.withResolvers<string>();
		const requests: {url: string; headers: object}[] = [];
		const successor = createServer(async ({url = '', headers}, response) => {
			requests.push({url, headers});
			const challenge = await fetch(new URL('challenge', await restarted.promise));
			response.writeHead(200, {connection: 'close'}).end(await challenge.text());
		});
		await once(closeAfterTest(successor).listen(Number(link.port), link.hostname), 'listening');
		const next = (await serve(0)).stdout.trim();
		expect(new URL(next).search).toBe(link.search);
		restarted.resolve(next);
		const findStreamRequest = () => requests.find(({url}) => url.startsWith('/events'));
		await waitUntil(() => findStreamRequest() !== undefined, 'the reconnection');
		expect(JSON.stringify(requests)).not.toContain(link.search.slice(1));
		expect((await fetch(new URL(findStreamRequest()!.url, next))).status).toBe(403);
		await page.close();
	},
	slowMs,
);

testInBrowser(
	'the page scrolls by wheel, loads a quiet room despite a cut, says what it searches, and offers only what works',
	async () => {
		const page = await open((await start()).address, undefined, lostConnection);
		await waitForScreen(page, 'line 210.');
		await waitForScreen(page, 'Ctrl+G');
		await page.locator('.pane.chat').hover();
		await page.mouse.wheel(0, -10_000);
		await waitForScreen(page, 'earlier messages are not on this page');
		await page.mouse.wheel(0, 10_000);
		await waitForScreen(page, 'line 210.');

		await write(page, '/search plan');
		await waitForScreen(page, 'recent messages only; open a room for more');
		expect(await screenOf(page)).not.toContain('old plan');
		await page.keyboard.press('Escape');

		// Only the request for the room fails, so no reconnection of the stream repeats it.
		await page.route('**/history?*quiet', route => route.abort());
		const failure = page.waitForEvent('requestfailed', request => request.url().endsWith('quiet'));
		await Promise.all([failure, page.getByLabel('Room').selectOption('#quiet')]);
		expect(await screenOf(page)).toContain('loading earlier messages');
		await page.unrouteAll();
		await waitForScreen(page, 'old plan');
		expect(await page.locator('.pane.chat').textContent()).not.toMatch(/other rooms|earlier messages/);
		await write(page, '/search plan');
		await waitForScreen(page, '1 of 2');
		await page.keyboard.press('Escape');

		await write(page, '/help');
		await waitForScreen(page, 'Commands and keys');
		let menu = '';
		for (let turn = 0; turn < 8; turn++) {
			menu += await page.locator('.pane.dialog').textContent();
			await page.keyboard.press('PageDown');
		}

		expect(menu).toMatch(/\/join.*swap|\/join.*paste the last/s);
		expect(menu).not.toMatch(/\/(?:demo|connect|quit|editor|kill|msg|save)|--read-only|Ctrl\+[ZWR]/);
		await page.keyboard.press('Escape');
		await write(page, '/connect r0');
		await waitForScreen(page, 'not available on this page');
	},
	slowMs,
);

testInBrowser(
	'the buttons of a question take clicks and taps',
	async () => {
		const page = await open(`${pageAddress}#chat`, smallPhone);
		await page.locator('#speed').selectOption('1×');
		await page.locator('.lane').nth(2).filter({hasText: 'applied 2'}).waitFor();
		await page.locator('.screen').click();
		await write(page, '/kill r0');
		await page.getByText('[ Cancel ]').click();
		await waitUntilGone(page, '[ Cancel ]');
		expect(await page.locator('.lane').first().textContent()).not.toContain('down');
		await write(page, '/kill r0');
		await page.getByText('[ kill r0 ]').tap();
		await page.locator('.lane').first().filter({hasText: 'down'}).waitFor();
	},
	slowMs,
);

describe('the lesson', () => {
	const run = `${pageAddress}#challenge/1/p0-e1-d1a12v1`;
	const button = (page: Page, name: string | RegExp) => page.getByRole('button', {name}).first();

	testInBrowser(
		'opens a link that has taken along the punctuation of its sentence',
		async () => {
			const page = await open(`${run}.`);
			await button(page, /^Deliver promise/).waitFor();
			for (const [address, tail, text] of [
				[`${pageAddress}#promises/4`, ',', 'refused: promised 1'],
				[run, ').', 'Challenge 1 of'],
				[`${pageAddress}#challenge/3`, '”>', 'Challenge 3 of'],
				[`${pageAddress}#recording`, '!', 'Play a recording'],
			] as const) {
				await page.evaluate(`location.assign(${JSON.stringify(address + tail)})`);
				await page.getByText(text).waitFor();
				expect(page.url()).toBe(address);
			}

			// Damage within a link must not pass for a shorter run.
			await page.goto(run.replace('-e1', ' -e1'));
			await page.getByText('damaged or forged').waitFor();
		},
		slowMs,
	);

	testInBrowser(
		'moves the focus to the text when the focused control goes away',
		async () => {
			const page = await open(run);
			const expectFocusOnText = async (text: string) => {
				await page.locator('#caption').getByText(text).waitFor();
				expect(await page.evaluate('document.activeElement.id')).toBe('caption');
			};
			await button(page, 'Undo').press('Enter');
			expect(await page.locator(':focus').textContent()).toBe('← Undo');
			await button(page, 'Reset').press('Enter');
			await expectFocusOnText('Earlier runs');
			await page.locator('#contents a').nth(1).press('Enter');
			await expectFocusOnText('Challenge 2 of');

			const {name, steps} = chapters.find(each => each.steps.some(({challenge}) => challenge === 1))!;
			await page.goto(`${pageAddress}#${name}/${steps.findIndex(({challenge}) => challenge === 1) + 1}`);
			await page.getByRole('link', {name: 'Try it in challenge 1'}).press('Enter');
			await expectFocusOnText('Challenge 1 of');
		},
		slowMs,
	);

	testInBrowser(
		'gives a finger room for Deliver and Drop, without covering a label',
		async () => {
			const page = await open(run, smallPhone);
			await button(page, /^Deliver promise/).waitFor();
			for (const pair of await page.locator('#history .buttons').all()) {
				const deliver = (await pair.getByLabel('Deliver').boundingBox())!;
				const drop = (await pair.getByLabel('Drop').boundingBox())!;
				const shortestSide = Math.min(deliver.width, deliver.height, drop.width, drop.height);
				expect(Math.round(shortestSide)).toBeGreaterThanOrEqual(44);
				expect(drop.x - deliver.x - deliver.width).toBeGreaterThan(8);
			}

			expect(await layoutFaults(page)).toEqual([]);
		},
		slowMs,
	);
});
