import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {MonitorStore} from '../../source/chat/admin/monitor/monitor-store.ts';
import {notRunning} from '../../source/chat/client/connection/connection-failure.ts';
import type {Status} from '../../source/chat/model/protocol/events.ts';
import {firstViewOf} from '../../source/consensus/views.ts';
import {beforeStart} from '../../source/screen/cluster-view.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import type {ScreenView} from '../../source/screen/screen-size.ts';
import type {UiState} from '../../source/screen/state.ts';
import {textOf, widthOf, wrapText} from '../../source/screen/text/text-rows.ts';
import {nickTone} from '../../source/screen/text/theme.ts';
import {healthyState} from '../chat/client/fake-replica.ts';
import {placesOf, viewEntered} from '../chat/client/fixtures.ts';
import {
	allReporting,
	applyEvents,
	chatMessageOf,
	downReplica,
	expectWholeScreen,
	monitoredReplicaOf,
	noon,
	pendingOf,
	pictureOf,
	press,
	replicasOf,
	reporting,
	screenInputOf,
	spansOf,
	statusOf,
	uiStateOf,
} from './fixtures.ts';

const hostile = [
	'\u001b]8;;http://evil\u0007click\u001b]8;;\u0007',
	'\u001b[8mhidden\u001b[31m red\u009b2J',
	'safe\rEVIL\b\b\u0007',
	'\u202egnp.exe\u202c\u2066x',
	'z\u0301\u0302\u0303\u0304\u0305\u0306\u0307algo',
	'tags \u{e0041}\u{e0042} zwsp\u200b',
	'👩‍👩‍👧‍👦 🇩🇪 ❤️ 漢字かな กำ नमस्ते العربية',
	'\ud800 lone',
	'line\u2028two\u0085three\nfour',
];
const views: readonly ScreenView[] = ['chat', 'monitor', 'split', 'log', 'events'];
const sizes = [
	[120, 36],
	[80, 24],
	[60, 20],
	[40, 10],
	[39, 9],
	[200, 60],
	[110, 28],
] as const;

/** A cluster with replicas that are up, down, behind and electing. */
const mixed = replicasOf(
	5,
	downReplica(2),
	monitoredReplicaOf(3, {state: 'behind', description: '12 slots behind'}),
	monitoredReplicaOf(4, {state: 'electing', description: 'knows no leader'}),
);

describe('the screen fills the terminal exactly', () => {
	const messages = Array.from({length: 60}, (_, index) =>
		chatMessageOf(index + 1, {text: hostile[index % hostile.length]!, nick: `n${index % 7}`}),
	);
	const monitor = {view: 'monitor'} as const;
	/** Test cases: a starting state and the keys to press in it. */
	const uiStates: ReadonlyArray<readonly [name: string, Partial<UiState>, script: string]> = [
		['plain', {}, ''],
		['draft of many lines', {}, `'one' ctrl+j 'two' ctrl+j 'three' ctrl+j '${'漢字'.repeat(12)}'`],
		['popup', {}, "'/'"],
		['dialog', monitor, 'K'],
		['help', monitor, '?'],
		['palette', {}, "ctrl+g 'r'"],
		['detail', {...monitor, showsDetail: true}, ''],
		['search', {}, "ctrl+s 'x'"],
		['scrolled', {}, 'pageup pageup'],
	];
	test.each(sizes)('%dx%d', (columns, rows) => {
		for (const view of views)
			for (const [, state, script] of uiStates) {
				const input = screenInputOf({
					columns,
					rows,
					client: {messages, pending: [pendingOf({text: hostile[6]!})]},
					monitor: {replicas: mixed},
				});
				const frame = drawScreen({...press(uiStateOf(state), script, input).state, view}, input);
				expectWholeScreen(frame);
				if (frame.cursor !== null) {
					expect(frame.cursor.x).toBeLessThan(columns);
					expect(frame.cursor.y).toBeLessThan(rows);
				}
			}
	});
});

test('uses only ASCII characters with --ascii', () => {
	const messages = [
		chatMessageOf(1),
		chatMessageOf(2, {client: 'a'.repeat(32), nick: 'alice', text: 'one\ntwo\u0007\ue000'}),
	];
	const events = [{type: 'noOpProposed' as const, view: 1, slot: 3, replica: 0, at: 0}];
	const scripts = [
		"'/' escape",
		"'/k'",
		"'draft' ctrl+c",
		"'/kil' enter",
		'K',
		'L',
		'ctrl+g',
		'enter',
		'pageup',
		"ctrl+s 'x'",
		"ctrl+r 'x'",
		"'/heal' enter",
		"'/batch 10' enter",
	];
	for (const [columns, rows] of [sizes[0], sizes[3]])
		for (const view of ['split', 'monitor', 'log'] as const)
			for (const script of scripts) {
				const input = screenInputOf({
					columns,
					rows,
					client: {messages, pending: [pendingOf({state: 'retried', replicas: [1]})]},
					monitor: {replicas: replicasOf(3, downReplica(2)), events},
					info: {isAscii: true},
				});
				const {state} = press(uiStateOf({view}), script, input);
				const text = pictureOf(state, input);
				expect([view, script, /[^\n -~]/.exec(text)?.[0]]).toEqual([view, script, undefined]);
			}
});

test('removes control characters from all untrusted text', () => {
	const dangerous = fc.constantFrom(...'\u001b\u009b[]8;\u0007\\mJ\n\r\u2028\u202e\u200da漢');
	const any = fc.string({unit: 'binary', minLength: 1, maxLength: 1});
	const bytes = fc.string({unit: fc.oneof(dangerous, any), maxLength: 60});
	fc.assert(
		fc.property(bytes, bytes, bytes, (text, nick, description) => {
			const input = screenInputOf({
				columns: 80,
				rows: 24,
				client: {
					messages: [chatMessageOf(1, {text, nick})],
					pending: [pendingOf({text, nick, state: 'failed', reason: description})],
				},
				connection: {state: 'offline', description},
				monitor: {
					replicas: replicasOf(3, monitoredReplicaOf(0, {state: 'down', description, address: description})),
					agreement: {...screenInputOf().monitor.agreement, description},
				},
			});
			for (const view of views) {
				const text = textOf(spansOf(uiStateOf({view, showsDetail: view === 'monitor'}), input));
				expect(text).not.toMatch(/[\p{Cc}\p{Co}\u2028\u2029\u202a-\u202e\u2066-\u2069]/u);
			}
		}),
		{numRuns: 60},
	);
});

test('does not report a cluster as down when it denies access', () => {
	const description = 'this chat is members-only';
	const store = new MonitorStore(placesOf('a b c'), noon);
	for (const id of [0, 1, 2]) store.onDisconnected(id, {kind: 'denied', reason: description}, noon);
	const connection = {state: 'offline', description, isDenied: true} as const;
	const input = screenInputOf({connection, monitor: store.getSnapshot()});
	const text = pictureOf(uiStateOf({view: 'monitor'}), input);
	expect(text.split('\n')[0]).toContain('✗ no access');
	expect(text.match(/r\d +✗ no access/g)).toHaveLength(3);
	expect(text).toContain(`r0 ${description}`);
	expect(text).not.toMatch(/offline|NO QUORUM|\bdown\b|looking for/);

	store.onDisconnected(2, notRunning, noon + 1);
	expect([store.replica(1)?.isDenied, store.replica(2)?.isDenied]).toEqual([true, undefined]);
});

test('the monitor names a slow disk instead of the election that it causes', () => {
	const slowDisks = [{replica: 1, ms: 2000, isRunning: false}];
	const textWith = (leader: number | null) => {
		const replicas = [0, 1, 2].map(id => reporting(id, {view: 1, leader, slowDisks}));
		return pictureOf(uiStateOf({view: 'monitor'}), screenInputOf({monitor: {replicas}}));
	};
	expect(textWith(null)).toContain('SLOW DISK: the disk of r1 took 2.0 s to sync');
	expect(textWith(1)).toContain('1 more may fail  ! the disk of r1 took 2.0 s to sync');
});

test('running replicas are shown as cut off only once that has lasted', () => {
	const replicas = [0, 1, 2].map(id => reporting(id, {hasQuorum: false, activeVoters: [id]}));
	const textAfter = (ms: number) => {
		const connection = {state: 'no quorum', sinceMs: noon - ms} as const;
		return pictureOf(uiStateOf({view: 'monitor'}), screenInputOf({connection, monitor: {replicas}}));
	};
	expect(textAfter(100)).not.toContain('NO QUORUM');
	expect(textAfter(5000)).toMatch(
		/up 3\/3 {2}NO QUORUM[\s\S]*NO QUORUM: r0, r1 and r2 are running, but cut off/,
	);
});

test('the view ruler does not go back after a slot that a later view has filled', () => {
	const slotStates = {from: 1, states: 'EENEEE', views: [2, 2, 3, 2, 3, 3]};
	const replicas = [0, 1, 2].map(id => reporting(id, {slotStates, accepted: 6, decided: 6, appliedSlot: 6}));
	const text = pictureOf(uiStateOf({view: 'log'}), screenInputOf({monitor: {replicas}}));
	expect(/│ view ([\d─ ]+)/.exec(text)![1]!.match(/\d/g)).toEqual(['2', '3']);
});

test('wraps text without losing characters or exceeding the width', () => {
	fc.assert(
		fc.property(
			fc.string({unit: fc.constantFrom('a', 'bc', ' ', '漢', '👩‍👩‍👧', '-')}),
			fc.integer({min: 2, max: 20}),
			(text, width) => {
				const rows = wrapText(text, width);
				for (const row of rows) expect(widthOf(row)).toBeLessThanOrEqual(width);
				expect(rows.join('').replace(/\s/g, '')).toBe(text.replace(/\s/g, ''));
			},
		),
	);
});

test('shows every replica state as a word and a glyph, without relying on colour', () => {
	const monitor = {replicas: mixed};
	const text = pictureOf(uiStateOf({view: 'monitor', theme: 'mono'}), screenInputOf({monitor}));
	for (const state of ['● up', '✗ down', '! behind', '◐ elect']) expect(text).toContain(state);
	const ascii = pictureOf(uiStateOf({view: 'monitor'}), screenInputOf({monitor, info: {isAscii: true}}));
	expect(ascii).toMatch(/^[\n -~]*$/);
});

describe('replicas in state unknown', () => {
	const framesAfter = (change: (store: MonitorStore) => void, isAscii = false) => {
		const store = new MonitorStore(placesOf('a b c'), noon);
		change(store);
		const connection = {state: 'connecting', sinceMs: noon} as const;
		const input = screenInputOf({monitor: store.getSnapshot(), connection, info: {isAscii}});
		const usable = sizes.filter(([columns]) => columns >= 40);
		return views.flatMap(view =>
			usable.map(([columns, rows]) => spansOf(uiStateOf({view}), {...input, columns, rows})),
		);
	};

	test.each([
		['none answered', () => {}],
		['one answered', store => store.onStatus(statusOf(0), noon + 5)],
		[
			'one answered, one refused',
			store => {
				store.onStatus(statusOf(0), noon + 5);
				store.onDisconnected(1, notRunning, noon + 5);
			},
		],
	] as ReadonlyArray<readonly [string, (store: MonitorStore) => void]>)(
		'%s: shows that it is looking for the replicas, without an alarm',
		(_, change) => {
			for (const frame of [...framesAfter(change), ...framesAfter(change, true)]) {
				expect(textOf(frame)).toContain('looking for the replicas');
				expect(textOf(frame)).not.toMatch(/quorum|starting|\d\/3 |of 3 up/i);
			}
		},
	);

	test('do not truncate the reason why the logs were not compared', () => {
		const description = 'not compared: fewer than two replicas answered';
		const monitor = {
			agreement: {...screenInputOf().monitor.agreement, state: 'unknown', description},
		} as const;
		const input = screenInputOf({monitor, columns: 120, rows: 40});
		expect(pictureOf(uiStateOf({view: 'split'}), input)).toContain(`? ${description}`);
	});

	test('are not shown as down or in red', () => {
		for (const frame of framesAfter(() => {})) {
			expect(textOf(frame)).not.toMatch(/\bdown\b/);
			expect(frame.filter(({tone}) => tone === 'bad' || tone === 'alarm')).toEqual([]);
		}
	});

	test('show NO QUORUM after a majority has refused, or has been silent for three seconds', () => {
		const refused = framesAfter(store => {
			for (const id of [0, 1]) store.onDisconnected(id, notRunning, noon + 5);
		});
		const silent = framesAfter(store => store.refresh(noon + 3001));
		for (const frame of [...refused, ...silent]) expect(textOf(frame)).toContain('NO QUORUM');
	});

	test('are not shown as down while this program starts them', () => {
		const refused = {state: 'down', lastSeenAt: null, status: null, description: 'is not running'} as const;
		const seen = screenInputOf({monitor: {replicas: [0, 1, 2].map(id => monitoredReplicaOf(id, refused))}});
		const input = {
			...seen,
			monitor: beforeStart(seen.monitor),
			info: {...seen.info, startupStatus: 'starting'},
		} as const;
		const frame = spansOf(uiStateOf({view: 'monitor'}), input);
		expect(textOf(frame)).toContain('starting the replicas');
		expect(textOf(frame)).not.toMatch(/NO QUORUM|\bdown\b/);
	});
});

test('shows filter and scroll position above a pane', () => {
	const events = Array.from({length: 30}, (_, view) => viewEntered(view, 0, view));
	const input = screenInputOf({monitor: {events}, columns: 80, rows: 24});
	const above = (change: Partial<UiState>) => pictureOf(uiStateOf(change), input).split('\n')[1];
	expect(above({view: 'events', events: {filter: 'view 1', offset: 2}})).toMatch(
		/Events .*↓ 2 more {2}only "view 1" {2}11 /,
	);
	expect(above({view: 'log', log: {slot: 7, isIrregularOnly: false}})).toContain('slot 7 of 20');
	expect(above({view: 'log'})).toContain('latest slot 20');
});

test('hides the clock before the cluster state in a small window', () => {
	const replicas = replicasOf(3, downReplica(2));
	const first = (columns: number) =>
		pictureOf(uiStateOf({view: 'chat'}), screenInputOf({columns, rows: 10, monitor: {replicas}})).split(
			'\n',
		)[0];
	expect(first(40)).toMatch(/^ Chat +● online {2}leader r1 {2}alice$/);
	expect(first(80)).toMatch(
		/^ Chat {2}Monitor {2}Log {2}Events +● .*view 6 {2}leader r1 {2}up 2\/3 {2}alice$/,
	);
	expect(first(120)).toMatch(/2\/3.*alice {2}12:00/);
});

test('prefers the agreement to the throughput in a small window', () => {
	const text = pictureOf(uiStateOf({view: 'monitor'}), screenInputOf({columns: 40, rows: 10}));
	expect(text).toContain('✓ same to 20: r0 r1 r2 r3 r4');
	expect(text).not.toContain('msg/s');
});

test('shows the remaining time of a skipped slot, unless the leader is isolated', () => {
	const hole = {holes: [21], appliedSlot: 20, decided: 22};
	const leader = statusOf(1, {...hole, skippedSlot: {slot: 21, remainingMs: 51_400}});
	const connection = {state: 'waiting', description: 'waiting: slot 21 is a hole'} as const;
	const textWith = (status: Status) => {
		const replicas = replicasOf(3, reporting(0, hole), reporting(1, status));
		return pictureOf(uiStateOf({view: 'split'}), screenInputOf({connection, monitor: {replicas}}));
	};

	const text = textWith(leader);
	expect(text).toContain('hole at 21 (skipped, 51s left)');
	expect(text).toContain('waiting: slot 21 is a hole (skipped, 51s left)');
	const isolated = {...leader, faults: {loss: 0, isIsolated: true, dropped: 9}};
	expect(textWith(isolated)).toMatch(/hole at 21 on r0 /);
	expect(textWith(isolated)).not.toContain(' left)');
});

test('shows a hole in the same colour in the log, in its legend, in the warnings and in the events', () => {
	const states = `${'E'.repeat(20)}-D`;
	const slotStates = {from: 1, states, views: Array.from(states, () => 6)};
	const input = screenInputOf({
		columns: 120,
		rows: 40,
		monitor: {
			replicas: allReporting({holes: [21], accepted: 22, decided: 22, slotStates}),
			events: [{type: 'holeFound', view: 6, slot: 21, highestDecidedSlot: 22, replica: 0, at: noon}],
		},
	});
	for (const view of ['split', 'monitor', 'log'] as const) {
		const spans = spansOf(uiStateOf({view}), input);
		const holes = spans.filter(({text}) => /○|^hole 21/.test(text));
		expect(holes.length).toBeGreaterThan(2);
		expect(new Set(holes.map(({tone}) => tone))).toEqual(new Set(['bad']));
	}
});

test.each([
	[80, 24],
	[110, 28],
	[120, 36],
])('lists each of five replicas with its view, leader and log hash at %dx%d', (columns, rows) => {
	for (const view of ['split', 'monitor', 'log'] as const) {
		const text = pictureOf(uiStateOf({view}), screenInputOf({columns, rows}));
		for (const id of [0, 1, 2, 3, 4])
			expect(text).toMatch(new RegExp(`r${id} .* 6 +(leader )?r1 .*77777777`));
	}
});

describe('an invited member', () => {
	const input = screenInputOf({info: {isMember: true}, columns: 80, rows: 24});
	const state = uiStateOf({view: 'chat'});
	const textAfter = (script: string) => pictureOf(press(state, script, input).state, input);

	test('sees rooms, chat and people, and a single indicator for the cluster', () => {
		expect(pictureOf(state, {...input, columns: 100})).toMatch(
			/^ paxos-chat +● online {2}alice {2}12:00\n╭─ Rooms .*╭─ #main [\s\S]*╭─ People /,
		);
		expect(textAfter('')).not.toMatch(/replica|leader|\/kill|\br\d/i);
	});

	test('sees no replicas or slots beside pending messages', () => {
		const pending = [
			pendingOf({key: 1, state: 'sent', replicas: [1], text: 'first'}),
			pendingOf({key: 2, state: 'retried', retries: 1, replicas: [1, 2], text: 'second'}),
		];
		const client = {pending, serviceState: {...healthyState, hole: 5}};
		for (const connection of [{state: 'online'}, {state: 'waiting'}] as const) {
			const sending = screenInputOf({info: {isMember: true}, client, connection, now: noon + 2000});
			const text = pictureOf(press(state, "'/cancel 1' enter", sending).state, sending);
			expect(text).toMatch(/first +sending, 2s.*\n.*second +sending, 2s[\s\S]*1 was sent: /);
			expect(text).not.toMatch(/\br\d|slot/);
		}
	});

	test('is told in plain words that the chat is unavailable', () => {
		const connection = {state: 'electing', description: 'electing: view 1 has no leader yet'} as const;
		const broken = screenInputOf({info: {isMember: true}, connection});
		const before = {...state, incidents: {...state.incidents, hasBeenOnline: true}};
		const text = pictureOf(applyEvents(before, [{type: 'storeUpdate'}], broken).state, broken);
		expect(text.match(/the chat is unavailable/g)).toHaveLength(1);
		expect(text).not.toContain('view 1');
	});

	test('is offered no command that needs the secret, and is told why', () => {
		expect(textAfter("'/re' tab")).not.toMatch(/\/restart|\/redact/);
		expect(textAfter("ctrl+g 'kill'")).not.toContain('/kill');
		const monitor = screenInputOf({info: {isMember: true, isMonitor: true}});
		expect(pictureOf(uiStateOf({view: 'monitor'}), monitor)).not.toContain('K kill');
		expect(textAfter("'/kill' enter")).toContain('only operators of the chat can do that');
	});
});

test('gives nicks distinct colours even if their hashes collide', () => {
	const candidates = Array.from({length: 50}, (_, index) => `nick${index}`);
	const nicks = candidates.filter(nick => nickTone(nick) === nickTone('alice')).slice(0, 3);
	const input = screenInputOf({
		client: {messages: nicks.map((nick, index) => chatMessageOf(index + 1, {nick}))},
	});
	const {state} = applyEvents(uiStateOf(), [{type: 'storeUpdate'}], input);
	const shown = spansOf(state, input).filter(({text}) => ['alice', ...nicks].includes(text.trim()));
	expect(new Set(shown.map(({tone}) => tone)).size).toBe(4);
});

test('draws the cursor of the command menu as one cell', () => {
	const input = screenInputOf();
	const spans = spansOf(press(uiStateOf(), 'ctrl+g', input).state, input);
	expect(spans.filter(({tone}) => tone === 'inverse')).toEqual([{text: ' ', tone: 'inverse'}]);
});

test('does not offer actions that --read-only would reject', () => {
	const input = screenInputOf({info: {isReadOnly: true}, columns: 80, rows: 24});
	const textAfter = (view: ScreenView, script: string) =>
		pictureOf(press(uiStateOf({view}), script, input).state, input);
	expect(textAfter('chat', "'hello'")).not.toMatch(/Enter send|newline/);
	expect(textAfter('chat', "'/goto 1'")).toContain('Enter run');
	for (const view of ['chat', 'monitor'] as const)
		expect(textAfter(view, 'ctrl+g')).not.toContain('restart without --read-only');
	expect(textAfter('monitor', "ctrl+g 'kill'")).toContain('restart without --read-only');
});

test('explains a large gap in the message numbers', () => {
	const textWith = (...positions: readonly number[]) => {
		const entries = positions.map(position => chatMessageOf(position));
		return pictureOf(uiStateOf({view: 'chat'}), screenInputOf({client: {entries}}));
	};

	expect(textWith(3, 10_004, 10_005)).toMatch(
		/message 3 .*\n.* #4 to #10003 in other rooms; load messages go to #load .*\n.*message 10004 .*\n.*message 10005/,
	);
	expect(textWith(2001)).toContain('#1 to #2000 in other rooms');
	expect(textWith(3, 50)).not.toContain('other rooms');
});

test('points to #load if the chat contains only load messages', () => {
	const state = uiStateOf({view: 'chat', logEnd: {position: 2000, sinceMs: noon}});
	expect(pictureOf(state, screenInputOf({client: {lastPosition: 2000}}))).toMatch(
		/#1 to #2000 in other rooms; load messages go to #load .*\n.* No messages in #main yet/,
	);
});

test('shows the full number of the view in which each slot was accepted', () => {
	const slotStates = {from: 1, states: 'EEEE', views: [7, 17, 17, firstViewOf(2) + 5]};
	const replicas = [reporting(0, {accepted: 4, decided: 4, appliedSlot: 4, slotStates})];
	const input = screenInputOf({monitor: {replicas}, columns: 80, rows: 30});
	expect(pictureOf(uiStateOf({view: 'log'}), input)).toContain('│ view 7── 17───── 5── ');
});

test('a small window limits consecutive notices to two rows, but shows all answers and errors', () => {
	const notice = {conversation: '#main', afterPosition: 1, at: noon, isError: false};
	const events = [
		'killed',
		'leads from slot 9 with',
		'has recovered slots 1 to 2176 from its own disk, and others',
	];
	const notices = [
		{...notice, text: 'no majority', isError: true},
		...events.map(text => ({...notice, text, kind: 'incident'}) as const),
		...['ann is here', 'bob is away'].map(text => ({...notice, text, kind: 'answer'}) as const),
	];
	const input = screenInputOf({client: {messages: [chatMessageOf(1)]}, columns: 60, rows: 20});
	const textWith = (changes: Partial<UiState>) =>
		pictureOf(uiStateOf({view: 'chat', lastPosition: 1, notices, ...changes}), input);
	const text = textWith({});
	expect(text).toMatch(
		/has recovered slots 1 to 2176[^\n]*\n│ +[^\n]+\n[^\n]+ann is here[^\n]*\n[^\n]+bob is away/,
	);
	expect(text).not.toMatch(/killed|leads/);
	expect(textWith({hasNotices: false})).toMatch(
		/message 1[^\n]*\n[^\n]+no majority[^\n]*\n[^\n]+ann is here/,
	);
});
