import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {homedir} from 'node:os';
import {join} from 'node:path';
import type {Baseline} from './baselines.ts';
import {measureScreen, measureStart, openScreen} from './screens.ts';
import type {Cost, Dialogue, Stage} from './stage.ts';
import {asUser, languages, quietCount, threadRoot} from './team-chat.ts';

/** One feature through one interface. Its CPU time is compared with the sum of its baselines. */
export type Row = readonly [
	name: string,
	baselines: readonly Baseline[],
	measure: (stage: Stage) => Promise<Cost>,
];

const {rareWord} = languages.Polish;
const linesPerConnection = 480;

async function measureJob(stage: Stage, library: string, job: string, argument: unknown = ''): Promise<Cost> {
	const script = join(import.meta.dirname, `${library}-process.ts`);
	const program = stage.start([stage.checkout, job, String(argument)], script);
	await program.expect(/^ready$/);
	return stage.measureDuring(program, () => {
		program.send('');
		return program.expect(/^done$/);
	});
}

/** Measures requests to `paxos-chat --json`, each of which must get this answer. */
async function measureJson(
	stage: Stage,
	requests: readonly object[],
	answer: RegExp,
	flags: readonly string[] = [],
): Promise<Cost> {
	const program = stage.start(['--json', ...flags, ...asUser]);
	await program.expect(/"state":"online"/);
	return stage.measureDuring(program, async () => {
		program.send(...requests.map(request => JSON.stringify(request)));
		for (const _ of requests) assert.match(await program.expect(/^{"type":"(?:result|history)"/), answer);
	});
}

async function joinIrc(irc: Dialogue, room = '#main'): Promise<void> {
	irc.send('CAP REQ :echo-message batch draft/chathistory', 'NICK bench', 'USER bench 0 * :bench', 'CAP END');
	await irc.expect(/ 001 /);
	irc.send(`JOIN ${room}`);
	await irc.expect(/ 366 /);
}

/** Measures IRC commands, each of which gets one line that matches `answer`. */
async function measureIrc(stage: Stage, commands: readonly string[], answer: RegExp): Promise<Cost> {
	const irc = await (await stage.startGateway())();
	await joinIrc(irc);
	return stage.measureDuring(irc, () => {
		irc.send(...commands);
		return irc.expect(answer, commands.length);
	});
}

/**
 * Measures messages to a new room, whose only lines are their echoes. A connection sends no more than its
 * allowance for a burst, because waiting for the rate limit would measure idle replicas.
 */
async function measureIrcMessages(stage: Stage): Promise<Cost> {
	const connect = await stage.startGateway();
	const open = async (index: number) => {
		const irc = await connect();
		const room = `#irc${irc.pid}x${index}`;
		await joinIrc(irc, room);
		return {irc, room};
	};
	const first = await open(0);
	return stage.measureDuring(first.irc, async () => {
		for (let start = 0; start < stage.workload.texts.length; start += linesPerConnection) {
			const {irc, room} = start === 0 ? first : await open(start);
			const texts = stage.workload.texts.slice(start, start + linesPerConnection);
			// An IRC line holds 512 bytes.
			irc.send(...texts.map(text => `PRIVMSG ${room} :${text.slice(0, 120).toWellFormed()}`));
			await irc.expect(new RegExp(` PRIVMSG ${room} `), texts.length);
			irc.send('QUIT');
			await irc.expect(/^ERROR /);
		}
	});
}

/**
 * Measures a program that receives the workload's texts, and then `last`. The replicas' work belongs to the
 * rows that send.
 */
async function measureReceiving(
	stage: Stage,
	receiver: {readonly pid: number},
	last: string,
	untilReceived: () => Promise<unknown>,
): Promise<Cost> {
	const cost = await stage.measureDuring(receiver, async () => {
		await stage.measureCommand(asUser, [...stage.workload.texts, last]);
		await untilReceived();
	});
	return {...cost, replicas: {...cost.replicas, cpuMs: 0}};
}

/** Returns the rows for a private conversation with `others` people, or with everybody in a smaller chat. */
function privateRows(name: string, others: number, flags: readonly string[] = []): readonly Row[] {
	const roomOf = ({workload}: Stage) =>
		`@${Array.from({length: Math.min(others, workload.size.people)}, (_, index) => `person${index}`).join()}`;
	const send = (stage: Stage) => {
		const requests = stage.workload.texts.map(text => ({text, room: roomOf(stage)}));
		return measureJson(stage, requests, /"status":"ok"/, flags);
	};
	return [
		[`json send, ${name}`, ['append'], send],
		[
			`command send, ${name}`,
			['start'],
			stage => stage.measureCommand(['send', ...asUser, roomOf(stage), 'hello']),
		],
		[
			`command export, ${name}`,
			['start', 'grep'],
			stage => stage.measureCommand(['export', roomOf(stage), ...asUser]),
		],
	];
}

/**
 * All rows, in the order in which they run. Those that add messages come last, so the others read the same
 * log.
 */
export const rows: readonly Row[] = [
	['command --help', ['start'], stage => stage.measureCommand(['--help'])],
	['command members', ['start'], stage => stage.measureCommand(['members'])],
	['command monitor --once', ['start'], stage => stage.measureCommand(['monitor', '--once'])],
	['command export', ['start', 'parse'], stage => stage.measureCommand(['export'])],
	['command export --json', ['start', 'parse'], stage => stage.measureCommand(['export', '--json'])],
	['command export @NICK', ['start', 'grep'], stage => stage.measureCommand(['export', '@person0'])],
	[
		'command export --since 2100',
		['start', 'grep'],
		stage => stage.measureCommand(['export', '--since', '2100-01-01']),
	],
	[
		'command export --since, 1 min',
		['start', 'grep'],
		stage => {
			const since = new Date(Date.UTC(2026, 0) + (stage.workload.size.history - 60) * 1000);
			return stage.measureCommand(['export', '--since', since.toISOString().slice(0, 16)]);
		},
	],
	['command verify', ['start', 'hash', 'hash', 'hash'], stage => stage.measureCommand(['verify'])],
	['command backup', ['start', 'parse'], stage => stage.measureCommand(['backup', stage.newDirectory()])],
	[
		'command restore',
		['start', 'parse'],
		stage => stage.measureCommand(['restore', stage.workload.log, '--data', stage.newDirectory()]),
	],
	['json search', ['grep'], stage => measureJson(stage, [{read: {text: rareWord}}], /"position":1,/)],
	[
		'json read a small room',
		['grep'],
		stage => measureJson(stage, [{read: {room: '#room0', limit: 200}}], /"room":"#room0"/),
	],
	['json read a quiet room', ['grep'], stage => measureJson(stage, [{read: {room: '#quiet'}}], /quiet 1\./)],
	[
		'json read a quiet @NICK',
		['grep'],
		stage => measureJson(stage, [{read: {room: '@person0'}}], /private 1\./),
	],
	['line start', ['start', 'grep'], stage => measureStart(stage, 'line', 'first')],
	['line start, returning', ['start'], stage => measureStart(stage, 'line', 'again')],
	['tui open', ['ink', 'grep'], stage => measureStart(stage, 'tui', 'first')],
	['tui open, returning', ['ink'], stage => measureStart(stage, 'tui', 'again')],
	[
		'tui /join a quiet room',
		['grep'],
		stage =>
			measureScreen(
				stage,
				[['/join quiet'], ['\r', /quiet 20\./]],
				[['/part'], ['\r', /^(?!.*quiet 20\.)/s]],
			),
	],
	[
		'tui search',
		['start', 'grep'],
		stage => measureScreen(stage, [[`/search ${rareWord}`], ['\r', /\b1 message\b/]]),
	],
	[
		'tui /thread',
		['start', 'grep'],
		stage =>
			measureScreen(stage, [
				[`/thread ${threadRoot}`],
				['\r', new RegExp(`\\b${quietCount + 1} messages\\b`)],
			]),
	],
	['tui 20 pages up', ['start'], stage => measureScreen(stage, Array(20).fill(['\u001b[5~']))],
	[
		'tui 20 keys',
		['start'],
		stage =>
			measureScreen(
				stage,
				[...'zażółćgęśląjaźńψυχρό'].map((key, at, keys) => [key, new RegExp(keys.slice(0, at + 1).join(''))]),
			),
	],
	[
		'irc join',
		['start'],
		async stage => {
			const irc = await (await stage.startGateway())();
			return stage.measureDuring(irc, () => joinIrc(irc));
		},
	],
	[
		'irc connect, 40 times',
		['start'],
		async stage => {
			const connect = await stage.startGateway();
			return stage.measureDuring(await connect(), async () => {
				for (let count = 0; count < 40; count++) {
					const irc = await connect();
					irc.send('QUIT');
					await irc.expect(/^ERROR /);
				}
			});
		},
	],
	[
		'irc password, 40 logins',
		Array(40).fill('start'),
		async stage => {
			const connect = await stage.startGateway();
			const first = await connect();
			await joinIrc(first);
			const password = readFileSync(join(homedir(), '.local/share/paxos-chat/identity'), 'utf8').trim();
			return stage.measureDuring(first, async () => {
				for (let count = 0; count < 40; count++) {
					const irc = await connect();
					irc.send(`PASS ${password}`, 'NICK owner', 'USER owner 0 * :owner');
					await irc.expect(/ 001 /);
					irc.send('QUIT');
					await irc.expect(/^ERROR /);
				}
			});
		},
	],
	['irc list, 40 times', ['start'], stage => measureIrc(stage, Array(40).fill('LIST'), / 323 /)],
	[
		'irc history, 20 pages',
		Array(20).fill('grep'),
		stage =>
			measureIrc(
				stage,
				Array.from(
					{length: 20},
					(_, page) => `CHATHISTORY BEFORE #main timestamp=2026-01-01T00:${30 + page}:00.000Z 100`,
				),
				/BATCH -/,
			),
	],
	...Object.entries(languages).map(
		([language, {rareWord}]): Row => [
			`client search in ${language}`,
			['grep'],
			stage => measureJob(stage, 'client', 'search', rareWord),
		],
	),
	['client follow from 0', ['parse'], stage => measureJob(stage, 'client', 'follow')],
	['node backup', ['parse'], stage => measureJob(stage, 'node', 'backup', stage.workload.size.history)],
	['node restart', ['parse'], stage => measureJob(stage, 'node', 'restart', stage.workload.size.history)],
	['node submit', ['append'], stage => measureJob(stage, 'node', 'submit', stage.workload.size.sent)],
	['client submit', ['append'], stage => measureJob(stage, 'client', 'submit', stage.workload.size.sent)],
	[
		'client 5 people arrive',
		Array(5).fill('start'),
		stage => measureJob(stage, 'client', 'arrive', stage.workload.size.people),
	],
	['command send', ['start'], stage => stage.measureCommand(['send', ...asUser, 'main', 'hello'])],
	[
		'command send --code',
		['start', 'append'],
		// One text holds 256 KiB.
		stage => stage.measureCommand(['send', 'main', '--code', ...asUser], stage.workload.texts.slice(0, 1000)),
	],
	['pipe one line', ['start'], stage => stage.measureCommand(asUser, ['hello'])],
	['pipe many lines', ['start', 'append'], stage => stage.measureCommand(asUser, stage.workload.texts)],
	[
		'json send',
		['append'],
		stage =>
			measureJson(
				stage,
				stage.workload.texts.map(text => ({text})),
				/"status":"ok"/,
			),
	],
	...privateRows('2 people', 1),
	...privateRows('3 people', 2, ['--groups']),
	...privateRows('8 people', 7, ['--groups']),
	['irc send', ['append'], measureIrcMessages],
	[
		'tui receive',
		['append'],
		async stage => {
			const screen = await openScreen(stage, 'tui');
			const last = `the end, for ${screen.pid}`;
			return measureReceiving(stage, screen, last, () => screen.waitUntil(text => text.includes(last)));
		},
	],
	[
		'notify receive',
		['start', 'append'],
		async stage => {
			await stage.measureCommand(['send', '--nick', 'pager', 'main', 'on call']);
			const notify = stage.start(['notify', '--nick', 'pager', 'sh', '-c', 'echo rang >&2']);
			await notify.waitForLog(/calling sh/);
			return measureReceiving(stage, notify, '@pager wake up', () => notify.waitForLog(/rang/));
		},
	],
	[
		'command --batch',
		['start', 'append'],
		stage => stage.measureCommand(['--batch', String(stage.workload.size.sent), '--clients', '8']),
	],
	['command invite', ['start'], stage => stage.measureCommand(['invite', `g${Date.now()}`])],
];
