import {readFileSync, truncateSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import type {Page} from 'playwright-core';
import {MonitorStore} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {
	decodeRecordedLine,
	RecordedCluster,
	RecordingEncoder,
} from '../../../source/chat/admin/monitor/recording.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import {messageAt, placesOf} from '../../chat/client/fixtures.ts';
import {TestDirectory, waitUntil} from '../../cli/test-process.ts';
import {rangeOf} from '../../support/message-range.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {
	accessibilityFindings,
	pageAddress,
	slowMs,
	startBrowser,
	testInBrowser,
	waitForScreen,
	write,
} from '../browser.ts';

const open = startBrowser();

/** Starts a cluster of three replicas and `paxos-chat web`, and returns the address that it prints. */
async function start(config: object = {}) {
	const directory = await TestDirectory.create(1, config);
	const cluster = directory.start(['cluster']);
	await waitUntil(() => cluster.stderr.split(' is listening on ').length > 3, 'three replicas');
	const web = directory.start(['web', '--listen', '127.0.0.1:0']);
	await waitUntil(() => web.stdout.includes('\n'), 'the address');
	return {directory, web, address: web.stdout.trim()};
}

/** Chooses a file with this name and content, or the file at this path. */
async function chooseFile(page: Page, name: string, content?: string | Buffer): Promise<void> {
	const [chooser] = await Promise.all([
		page.waitForEvent('filechooser'),
		page.getByRole('button', {name: 'Choose a file'}).click(),
	]);
	await chooser.setFiles(content === undefined ? name : {name, mimeType: '', buffer: Buffer.from(content)});
}

const readLines = (directory: TestDirectory, name: string) =>
	readFileSync(join(directory.path, name), 'utf8').trimEnd().split('\n');

/** Returns the state at the end of a recording. */
function readRecording(directory: TestDirectory, name: string): RecordedCluster {
	const cluster = new RecordedCluster();
	for (const line of readLines(directory, name)) cluster.apply(decodeRecordedLine(line)!.change);
	return cluster;
}

testInBrowser(
	'three browsers follow a cluster while its leader is killed, and can rewind',
	async () => {
		const {directory, address} = await start();
		const recorder = directory.start(['record', 'class.jsonl']);
		const phone = {width: 844, height: 390};
		const first = await open(address, phone);
		// Wait for a leader first, so the pages opened next see it in their initial state.
		await waitForScreen(first, 'leader r0');
		const pages = await Promise.all([open(address), open(address), first] as const);
		const everywhere = (text: string) => Promise.all(pages.map(page => waitForScreen(page, text)));
		await directory.run(['--nick', 'alice'], '<img src=x onerror=alert(1)>\n');
		await everywhere('<img src=x onerror=alert(1)>');
		await directory.run(['kill', '0']);
		await everywhere('leader r1');
		await directory.run(['--nick', 'bob'], 'after the crash\n');
		await everywhere('after the crash');

		const [page] = pages;
		expect(await page.locator('img').count()).toBe(0);
		await write(page, 'from a viewer');
		await waitForScreen(page, 'this page is read-only');
		await page.locator('[type=range]').press('Home');
		await waitForScreen(page, 'leader r0');
		await page.keyboard.press('F8');
		await waitForScreen(page, 'leader r1');
		expect((await directory.run(['export'])).stdout).not.toContain('from a viewer');

		expect((await recorder.stop('SIGINT')).code).toBe(130);
		const recorded = readRecording(directory, 'class.jsonl');
		expect(recorded.client.messages.at(-1)?.text).toBe('after the crash');
		expect(recorded.monitor.events).toContainEqual(expect.objectContaining({type: 'leading', replica: 1}));
	},
	3 * slowMs,
);

test(
	'a private chat requires the full link, which stops working when its invitation is revoked',
	async () => {
		const {directory, web, address} = await start({open: false});
		const {origin, search} = new URL(address);
		expect((await fetch(`${origin}/events`)).status).toBe(403);
		const {status, body} = await fetch(`${origin}/events${search}`);
		expect(status).toBe(200);
		await body!.cancel();
		expect((await directory.run(['revoke', 'web'])).code).toBe(0);
		const {code, stderr} = await web.exited;
		expect([code, stderr]).toEqual([1, expect.stringMatching(/access was revoked|link was revoked/)]);
	},
	2 * slowMs,
);

testInBrowser(
	'a viewer reconnects after an error from a proxy, and gives up only if it has no access',
	async () => {
		const {address} = await start({open: false});
		const page = await open(new URL(address).origin, undefined, /status of (?:403|502)/);
		await page.getByRole('heading', {name: 'No access'}).waitFor();
		await page.route('**/events?*', route => route.fulfill({status: 502}));
		await Promise.all([
			page.waitForResponse(response => response.request().resourceType() === 'fetch'),
			page.goto(address),
		]);
		await page.unrouteAll();
		await waitForScreen(page, 'leader r');
		expect(await page.getByRole('heading', {name: 'No access'}).count()).toBe(0);
	},
	2 * slowMs,
);

testInBrowser(
	'a recording plays forwards and backwards, up to its first damaged line',
	async () => {
		const client = new ClientStore();
		const monitor = new MonitorStore(placesOf('a b c'), Date.now());
		const encoder = new RecordingEncoder();
		const lines = ['<b>first</b>', 'second'].map((text, index) => {
			client.append(rangeOf([messageAt(index + 1, {text, at: Date.now()})]));
			return encoder.encode(client.getSnapshot(), monitor.getSnapshot())!;
		});
		const page = await open(`${pageAddress}#recording`);
		const choose = (name: string, texts: readonly string[]) => chooseFile(page, name, texts.join('\n'));
		await choose('photo.jpeg', ['\u0000\u0001', '']);
		await page.getByText('photo.jpeg is not a recording').waitFor();
		const huge = join(temporaryDirectory(), 'huge');
		writeFileSync(huge, lines.join('\n'));
		truncateSync(huge, 500_000_001);
		await chooseFile(page, huge);
		await page.getByText('huge exceeds 500 MB').waitFor();
		await choose('damaged', [lines[0]!, lines[1]!.slice(1), '']);
		await page.getByText('Line 2 of damaged is damaged').waitFor();
		await waitForScreen(page, '<b>first</b>');
		expect(await accessibilityFindings(page)).toEqual([]);
		// The recorder was killed while it was writing the third line.
		await choose('whole', [...lines, lines[1]!.slice(0, 20)]);
		await waitForScreen(page, 'second');
		await page.locator('[type=range]').press('Home');
		await page.locator('.screen').filter({hasText: '<b>first</b>', hasNotText: 'second'}).waitFor();
		await page.keyboard.press('F9');
		await waitForScreen(page, 'second');
	},
	slowMs,
);

testInBrowser(
	'rewinding does not reveal a redacted text',
	async () => {
		const client = new ClientStore();
		const monitor = new MonitorStore(placesOf('a b c'), Date.now());
		const encoder = new RecordingEncoder();
		const encode = () => `${encoder.encode(client.getSnapshot(), monitor.getSnapshot())}\n`;
		client.append(
			rangeOf(['my password', 'harmless'].map((text, index) => messageAt(index + 1, {text, at: Date.now()}))),
		);
		const first = encode();
		client.onServerEvent({name: 'redacted', data: [[1, 'root']]});
		const page = await open(`${pageAddress}#recording`);
		// Windows PowerShell saves redirected output as UTF-16.
		await chooseFile(page, 'redacted', Buffer.from(`\uFEFF${first}${encode()}`, 'utf16le'));
		await waitForScreen(page, 'root removed');
		await page.locator('[type=range]').press('Home');
		await waitForScreen(page, 'an administrator removed');
		expect(await page.locator('.screen').textContent()).not.toContain('my password');
	},
	slowMs,
);

testInBrowser(
	'rewinding does not reveal any version of a text that its author deleted',
	async () => {
		const client = new ClientStore();
		const monitor = new MonitorStore(placesOf('a b c'), Date.now());
		const encoder = new RecordingEncoder();
		const changes = [
			{text: 'secret original'},
			{text: 'secret edit', target: {reference: {kind: 'edit', position: 1}}},
			{text: '', target: {reference: {kind: 'delete', position: 1}}},
		] as const;
		const lines = changes.map((change, index) => {
			const position = 2 * index + 1;
			const marker = messageAt(position + 1, {text: `line ${index + 1} ends`});
			client.append(rangeOf([messageAt(position, change), marker]));
			return `${encoder.encode(client.getSnapshot(), monitor.getSnapshot())}\n`;
		});
		const page = await open(`${pageAddress}#recording`);
		await chooseFile(page, 'deleted', lines.join(''));
		await waitForScreen(page, 'line 3 ends');
		for (const line of [2, 1]) {
			await page.locator('[type=range]').press('ArrowLeft');
			const screen = page
				.locator('.screen')
				.filter({hasText: `line ${line} ends`, hasNotText: `line ${line + 1} ends`});
			const text = await screen.textContent();
			expect(text).not.toContain('secret');
			expect(text).toContain('deleted');
		}
	},
	slowMs,
);

test(
	'a demonstration is recorded with its explanations',
	async () => {
		const directory = new TestDirectory();
		const args = ['demo', 'normal-operation:1', '--watch', '--record', 'demo.jsonl'];
		const terminal = new TestTerminal(args, {cwd: directory.path});
		await terminal.waitUntil(/PROVES/);
		terminal.write('q');
		await terminal.exited;
		const {demo, monitor} = readRecording(directory, 'demo.jsonl');
		expect(demo!.paragraphs.map(({label}) => label)).toEqual(['NOW', 'LOOK', 'PROVES']);
		expect(monitor.replicas.map(({status}) => status?.id)).toEqual([0, 1, 2]);
	},
	2 * slowMs,
);
