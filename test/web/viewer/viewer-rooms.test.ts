import {spawn} from 'node:child_process';
import {globSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect} from '@jest/globals';
import type {Page} from 'playwright-core';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {TestDirectory, TestProcess, waitUntil} from '../../cli/test-process.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {pageAddress, slowMs, smallPhone, startBrowser, testInBrowser, waitForScreen} from '../browser.ts';
import {openInFirefox} from '../firefox.ts';

const open = startBrowser();
const lostConnection = /net::ERR_|status of (?:403|502)/;
const lines = (count: number, name = 'line') =>
	Array.from({length: count}, (_, index) => ({text: `${name} ${index + 1}.`}));
const waitUntilGone = (page: Page, text: string) =>
	page.locator('.screen').filter({hasNotText: text}).waitFor();
const expectEnded = async (page: Page, title = 'This link has ended') => {
	await page.getByRole('heading', {name: title}).waitFor();
	expect(await page.locator('main').textContent()).not.toContain('line 1.');
};

async function start(requests: readonly object[] = lines(1), config = {}) {
	const directory = await TestDirectory.create(0, config);
	await directory.run(['secret']);
	const cluster = directory.start(['cluster']);
	await cluster.untilListening();
	const post = async (...all: readonly object[]) =>
		expect(
			await directory.run(['--json'], all.map(each => `${JSON.stringify(each)}\n`).join('')),
		).toMatchObject({code: 0});
	await post(...requests);
	const options = {cwd: directory.path, environment: {XDG_DATA_HOME: join(directory.path, 'own')}};
	const serve = async (host = '127.0.0.1', ...flags: readonly string[]) => {
		const web = new TestProcess(['web', '--listen', `${host}:0`, ...flags], options);
		onCleanup(() => web.stop('SIGKILL'));
		await waitUntil(
			() => web.stdout.includes('\n'),
			() => web.stderr,
		);
		const link = Object.assign(new URL(web.stdout.split('\n')[0]!), {hostname: '127.0.0.1'});
		return {web, link};
	};
	return {directory, cluster, post, serve};
}

testInBrowser(
	'a quiet room opens with its messages, which follow edits and deletions, and a reload stays there',
	async () => {
		const {post, serve} = await start([
			{text: 'old plan', room: '#ops'},
			{text: 'a password', room: '#ops'},
			...lines(210),
		]);
		const page = await open((await serve()).link.href, smallPhone);
		await waitForScreen(page, 'line 210.');
		await page.getByLabel('Room').selectOption('#ops');
		await waitForScreen(page, 'a password');
		await post({edit: 1, text: 'new plan'}, {delete: 2}, {text: 'for a viewer'});
		await waitForScreen(page, 'new plan');
		await waitUntilGone(page, 'a password');
		await page.getByRole('option', {name: '#main •'}).waitFor({state: 'attached'});
		expect(await page.locator('.screen').textContent()).not.toMatch(/#main \d+!/);
		await page.reload();
		await waitForScreen(page, 'new plan');
	},
	slowMs,
);

testInBrowser(
	'a reconnection keeps the messages, and shows what was deleted or edited meanwhile',
	async () => {
		const {post, serve} = await start([
			{text: 'worth keeping'},
			{text: 'a password'},
			{text: 'a typo'},
			...lines(150),
		]);
		const {web, link} = await serve(undefined, '--keep-link');
		const page = await open(link.href, undefined, lostConnection);
		await waitForScreen(page, 'line 150.');
		await page.locator('.pane.chat').hover();
		await page.mouse.wheel(0, -10_000);
		await waitForScreen(page, 'a password');
		await web.stop('SIGTERM');
		await post({delete: 2}, {edit: 3, text: 'corrected'}, ...lines(210, 'later'));
		await serve(undefined, '--keep-link');
		await waitUntilGone(page, 'a password');
		await waitForScreen(page, 'online');
		await waitForScreen(page, 'worth keeping');
		await waitForScreen(page, 'corrected');
	},
	slowMs,
);

testInBrowser(
	'a phone unfolds a message, leaves a list, has large controls, and follows dark mode',
	async () => {
		const long = (name: string) => ({
			text: lines(40, name)
				.map(({text}) => text)
				.join('\n'),
		});
		const page = await open((await (await start([long('first')])).serve()).link.href, smallPhone);
		await page.getByText('more lines').tap();
		await waitUntilGone(page, 'more lines');
		await page.locator('.pane.input').tap();
		await page.keyboard.type('/search first\n');
		await page.getByRole('button', {name: 'Back'}).tap();
		await waitUntilGone(page, 'Search');
		for (const control of await page.locator('main :is(button, select):visible').all())
			expect((await control.boundingBox())!.height).toBeGreaterThanOrEqual(44);
		await page.emulateMedia({colorScheme: 'dark'});
		await page.locator('#terminal[data-theme=dark]').waitFor();
	},
	slowMs,
);

testInBrowser(
	'a page that was opened during an outage does not say how long that was',
	async () => {
		const {directory, cluster, serve} = await start(lines(1), {open: true});
		await cluster.stop('SIGTERM');
		const page = await open((await serve()).link.href, {width: 500, height: 700});
		await waitForScreen(page, 'offline');
		directory.start(['cluster']);
		await waitForScreen(page, 'the chat is available');
	},
	slowMs,
);

testInBrowser(
	'an open page is cleared when its link ends: by Ctrl+C, after kill -9, and at its expiry',
	async () => {
		const {directory, serve} = await start();
		const follow = async (...flags: readonly string[]) => {
			const {web, link} = await serve(undefined, ...flags);
			const page = await open(link.href, undefined, lostConnection);
			await waitForScreen(page, 'line 1.');
			return {web, page};
		};
		const interrupted = await follow();
		await interrupted.web.stop('SIGINT');
		await expectEnded(interrupted.page);
		const killed = await follow('--expires', '1');
		await killed.web.stop('SIGKILL');
		const [terms = ''] = globSync(join(directory.path, 'own/**/web-link.json'));
		writeFileSync(
			terms,
			JSON.stringify({...JSON.parse(readFileSync(terms, 'utf8')), expiresAt: Date.now() + 15_000}),
		);
		const expiring = await follow('--keep-link');
		await expectEnded(killed.page, 'No access');
		await expectEnded(expiring.page);
		expect(await expiring.web.exited).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('has expired'),
		});
	},
	slowMs,
);

testInBrowser(
	'a closed chat is served over HTTPS beyond loopback, until it is revoked elsewhere',
	async () => {
		const {directory, serve} = await start(lines(1), {tls: true, open: false});
		const {web, link} = await serve('0.0.0.0');
		expect(link.protocol).toBe('https:');
		const page = await open(link.href, undefined, lostConnection);
		await waitForScreen(page, 'line 1.');
		await directory.run(['revoke', 'web']);
		await expectEnded(page);
		expect(await web.exited).toMatchObject({code: 1, stderr: expect.stringContaining('the link has ended')});
	},
	slowMs,
);

testWithTools(['chromium', 'nginx'])(
	'the page works below a path of nginx',
	async () => {
		const {post, serve} = await start([{text: 'old plan', room: '#ops'}, ...lines(210)]);
		const [{link}, [port], home] = [await serve(), await freePorts(1), temporaryDirectory()];
		const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
			name => `${name}_temp_path ${name};`,
		);
		const server = `server { listen 127.0.0.1:${port}; location /chat/ { proxy_pass ${link.origin}/; } }`;
		const config = `daemon off; master_process off; pid pid; events {} http { access_log off; ${folders.join(' ')} ${server} }`;
		writeFileSync(join(home, 'nginx.conf'), config);
		const nginx = spawn('nginx', ['-p', home, '-c', 'nginx.conf', '-e', 'stderr'], {stdio: 'ignore'});
		onCleanup(() => void nginx.kill('SIGKILL'));
		const address = `http://127.0.0.1:${port}/chat/${link.search}`;
		await waitUntil(
			() =>
				fetch(address).then(
					({ok}) => ok,
					() => false,
				),
			'nginx',
		);
		const page = await open(address);
		await page.getByLabel('Room').selectOption('#ops');
		await waitForScreen(page, 'old plan');
		await post({text: 'at once', room: '#ops'});
		await waitForScreen(page, 'at once');
	},
	slowMs,
);

testWithTools(['firefox-esr'])(
	'Firefox shows the viewer and the playground',
	async () => {
		const {link} = await (await start()).serve();
		const untilShown = await openInFirefox();
		await untilShown(link.href, 'line 1.');
		await untilShown(pageAddress, 'Can you break Paxos?');
		await untilShown(`${pageAddress}#chat`, 'applied 2');
	},
	slowMs,
);
