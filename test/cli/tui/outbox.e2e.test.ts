import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {afterAll, beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {parseLog} from '../../../source/load/history-checker.ts';
import {Random} from '../../../source/simulation/random.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {testSeed} from '../../support/seed.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, type TestProcess, waitUntil} from '../test-process.ts';

const kills = Number(process.env.OUTBOX_KILLS ?? 8);

/** Returns the rows of the chat that show a message, in any state. */
const rowsOf = ({rows}: TestTerminal, text: string) =>
	rows.filter(row => row.includes(text) && !row.includes('amy>'));

describe('a TUI that is killed', () => {
	const random = new Random(testSeed);
	const counts = {accepted: 0, inLogOnce: 0, offeredAgain: 0, mayHaveBeenSent: 0, lost: 0, doubled: 0};
	const replicas: TestProcess[] = [];
	const accepted: string[] = [];
	let directory: TestDirectory;

	function startReplica(id: number): TestProcess {
		replicas[id] = directory.start(['replica', `${id}`]);
		return replicas[id];
	}

	beforeAll(async () => {
		directory = await TestDirectory.create(1);
		await Promise.all([0, 1, 2].map(id => startReplica(id).untilListening()));
	});
	afterAll(() => {
		process.stderr.write(`${kills} kills: ${JSON.stringify(counts)}\n`);
	});

	async function open(): Promise<TestTerminal> {
		const screen = new TestTerminal(['--nick', 'amy'], {cwd: directory.path, rows: 40});
		await screen.waitUntil(text => /up 3\/3/.test(text) && !text.includes('checking'));
		return screen;
	}

	async function kill(screen: TestTerminal): Promise<void> {
		screen.kill('SIGKILL');
		await screen.waitForExit();
	}

	/** Sends a message, and returns the texts in the log once it is there. */
	async function logThrough(screen: TestTerminal, last: string): Promise<readonly string[]> {
		const path = join(directory.path, 'data', 'replica-0', 'chat.jsonl');
		screen.write(`${last}\r`);
		await waitUntil(() => readFileSync(path, 'utf8').includes(last), last);
		return parseLog({replica: 0, bytes: readFileSync(path)}).messages.map(({text}) => text);
	}

	/** Opens a window, and accounts for the messages that the last one had accepted. */
	async function reopen(marker: string): Promise<TestTerminal> {
		const screen = await open();
		const log = await logThrough(screen, marker);
		await screen.waitUntil(new RegExp(`${marker} +(decided )?#`));
		for (const text of accepted.splice(0)) {
			const logged = log.filter(each => each === text).length;
			const offers = rowsOf(screen, text).filter(row => new RegExp(`${text} +(failed|unknown)`).test(row));
			counts.accepted++;
			if (logged <= 1 && offers.length === 1 && /\d +unknown/.test(offers[0]!)) counts.mayHaveBeenSent++;
			else if (logged + offers.length > 1) counts.doubled++;
			else if (logged === 1) counts.inLogOnce++;
			else if (offers.length === 1) counts.offeredAgain++;
			else counts.lost++;
		}

		expect(counts).toMatchObject({lost: 0, doubled: 0});
		if (screen.text.includes('/resend')) screen.write('/cancel\r');
		// The completion popup also hides the offers, so wait for an empty input line.
		await screen.waitUntil(text => !text.includes('/resend') && /amy> +│/.test(text));
		return screen;
	}

	test.each(Array.from({length: kills}, (_, index) => index + 1))(
		'amid a failover loses and doubles nothing (%i)',
		async round => {
			const {store} = closeAfterTest(new Client({cluster: readConfig(join(directory.path, 'cluster.json'))}));
			const screen = await reopen(`round${round}z`);
			await waitUntil(() => store.getSnapshot().connection.state === 'online', 'a leader');
			const leader = store.getSnapshot().serviceState!.view % 3;
			const texts = Array.from({length: random.between(2, 6)}, (_, index) => `m${round}x${index}`);
			const failsAt = random.pick(texts);
			// A frozen leader is noticed much later than a dead one.
			const signal = random.pick(['SIGKILL', 'SIGSTOP'] as const);
			for (const text of texts) {
				screen.write(text);
				await screen.waitUntil(new RegExp(`amy> ${text}`));
				screen.write('\r');
				await sleep(random.below(30));
				if (text === failsAt) replicas[leader]!.process.kill(signal);
				if (text !== texts.at(-1)) await screen.waitUntil(() => rowsOf(screen, text).length > 0);
			}

			await sleep(random.below(random.pick([10, 100, 1000])));
			await kill(screen);
			accepted.push(...texts.filter(text => text !== texts.at(-1) || rowsOf(screen, text).length > 0));
			if (signal === 'SIGSTOP') replicas[leader]!.process.kill('SIGCONT');
			else await replicas[leader]!.exited.then(() => startReplica(leader));
			if (round === kills) await reopen('finished');
		},
	);

	test('does not bring back a draft that it has sent', async () => {
		const first = await open();
		await first.type('a draft');
		await first.waitUntil(/amy> a draft/);
		first.kill('SIGTERM');
		await first.waitForExit();
		const second = await open();
		await second.waitUntil(/amy> a draft/);
		second.write('\r');
		await second.waitUntil(/a draft +(decided )?#/);
		await kill(second);
		expect((await open()).text).not.toMatch(/amy> a draft/);
	});
});
