import {describe, expect, test} from '@jest/globals';
import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import type {ScreenInput} from '../../../source/screen/cluster-view.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {entriesOf} from '../../../source/screen/slash-commands/menu.ts';
import {
	exampleOf,
	offeredCommands,
	slashNames,
} from '../../../source/screen/slash-commands/slash-commands.ts';
import type {UiState} from '../../../source/screen/state.ts';
import {textOf} from '../../../source/screen/text/text-rows.ts';
import {
	applyEvents,
	chatMessageOf,
	downReplica,
	enterLine,
	monitoredReplicaOf,
	news,
	noon,
	pendingOf,
	pictureOf,
	press,
	replicasOf,
	screenInputOf,
	spansOf,
	uiStateOf,
} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const paxosWords =
	/\b(?:r\d|(?:un)?decide\w*|replica\w*|slots?|lead\w*|views?|elect\w*|quorum|majority|holes?|no-ops?|logs?|clusters?|hash\w*|propos\w*)\b/gi;
const numbers = /#\d+/g;

type Change = NonNullable<Parameters<typeof screenInputOf>[0]>;
const own = {client: 'a'.repeat(32), nick: 'alice'};
const messages = [
	chatMessageOf(1),
	chatMessageOf(2, {...own, lastEdit: 3}),
	chatMessageOf(500, {target: {reference: {kind: 'reply', position: 7, nick: 'cy'}}}),
	chatMessageOf(501, own),
];
const inputOf = (change: Change = {}): ScreenInput =>
	screenInputOf({...change, info: {isMember: true, ...change.info}, client: {messages, ...change.client}});
const chat = uiStateOf({view: 'chat'});
const shownText = (state: UiState, input: ScreenInput) => textOf(spansOf(state, input));

const pending = [
	pendingOf({key: 1, sequence: 501, state: 'decided', position: 501, completedAt: noon}),
	pendingOf({key: 2, sequence: 502, state: 'decided', position: 502, completedAt: noon}),
	pendingOf({key: 3, state: 'sent', replicas: [1]}),
	pendingOf({key: 4, state: 'retried', retries: 1, replicas: [1, 2]}),
	pendingOf({key: 5}),
	pendingOf({key: 6, target: {reference: {kind: 'edit', position: 2}}}),
	pendingOf({key: 7, text: '', target: {reference: {kind: 'delete', position: 2}}}),
	pendingOf({key: 8, text: '', target: {reference: {kind: 'react', position: 1, emoji: 'joy'}}}),
];
const outage = (state: ClientSnapshot['connection']['state']): Change => ({
	connection: {state, description: 'r1 has no quorum in view 6'},
	monitor: {replicas: replicasOf(3, downReplica(0))},
	client: {pending},
});
const situations: Readonly<Record<string, Change>> = {
	'a conversation': {},
	'an empty chat': {client: {messages: []}},
	'an empty chat with --read-only': {client: {messages: []}, info: {isReadOnly: true}},
	'the start': {...outage('connecting'), info: {startupStatus: 'looking'}},
	'unsent messages': {client: {pending}},
	'unloaded history': {
		client: {entries: [{first: 1, position: 499, omitted: 'unloaded'}, ...messages.slice(2)]},
	},
	'a backlog': {client: {lastPosition: 900}},
	'an election': outage('electing'),
	'a hole': outage('waiting'),
	'a lost quorum': outage('no quorum'),
	'a lost connection': outage('offline'),
	'a divergence': {
		monitor: {
			agreement: {
				state: 'diverged',
				comparedAt: 9,
				hashes: [],
				leftOut: [],
				description: 'r0 != r2 at slot 9',
			},
			replicas: [0, 1, 2].map(id => monitoredReplicaOf(id)),
		},
	},
};

describe('the screen of a member', () => {
	test.each(Object.entries(situations))('has no Paxos word and no message number in %s', (_, change) => {
		const input = inputOf(change);
		const before = applyEvents(
			chat,
			[news],
			inputOf({client: {messages: change.client?.messages ?? messages}}),
		);
		const {state} = applyEvents(before.state, [news], input);
		const scripts = ['', 'ctrl+c', 'shift+tab', "'/quit' enter", "'/status' enter", "'/msg cy' enter", "'/'"];
		const texts = [
			...scripts.map(script => shownText(press(state, script, input).state, input)),
			shownText(applyEvents(state, [news], inputOf({now: noon + 5000})).state, inputOf()),
		];
		expect(
			texts.flatMap(text => [...(text.match(paxosWords) ?? []), ...(text.match(numbers) ?? [])]),
		).toEqual([]);
	});

	test('has no Paxos word in the help, or in the result of any command that it offers', () => {
		const input = inputOf({client: {pending}});
		const entries = entriesOf('', chat, input).map(
			each => `${each.usage} ${each.description} ${each.refusal}`,
		);
		const lines = offeredCommands(input.info).flatMap(name => [`/help ${name}`, exampleOf(name)]);
		const results = [...lines, '/goto 9', '/set notices'].flatMap(line => {
			const {state, effects} = press(chat, `'${line} ' enter`, input);
			return [
				shownText(state, input),
				...effects.flatMap(each => (each.type === 'plainView' ? each.text : [])),
			];
		});
		expect(entries.length).toBeGreaterThan(40);
		expect([...entries, ...results].join('\n').match(paxosWords)).toBeNull();
	});

	test('shows the number of the selected message', () => {
		const input = inputOf();
		expect(shownText(press(chat, 'shift+up up', input).state, input).match(numbers)).toEqual(['#500']);
	});
});

describe('a command that is hidden from a member', () => {
	const hiddenIn = ({info}: ScreenInput) => slashNames.filter(name => !offeredCommands(info).includes(name));
	const refusal = expect.stringMatching(/only operators|paxos-chat monitor/);
	const member = screenInputOf({info: {isMember: true}});
	const monitor = screenInputOf({info: {isMember: true, isMonitor: true}});

	test.each([
		['chat', member],
		['monitor', monitor],
	] as const)('is refused, and missing from the menu, in paxos-chat %s', (view, input) => {
		expect(hiddenIn(input)).toEqual(expect.arrayContaining(['batch', 'kill', 'redact']));
		for (const name of hiddenIn(input)) {
			const {state, effects} = enterLine(`${exampleOf(name)} `, input);
			expect([name, state.toast?.text, state.mode, effects]).toEqual([name, refusal, normalMode, []]);
		}

		const listed = entriesOf('', uiStateOf({view}), input).flatMap(({run}) =>
			'name' in run ? run.name : [],
		);
		expect(listed.toSorted()).toEqual(offeredCommands(input.info).toSorted());
	});

	test.each([...'KSRILH'])('is refused for the key %s', key => {
		const {state, effects} = press(uiStateOf({view: 'monitor'}), key, monitor);
		expect([state.toast?.text, state.mode, effects]).toEqual([refusal, normalMode, []]);
	});

	test('is refused in line mode', () => {
		const input = inputOf();
		for (const line of hiddenIn(input).flatMap(name => [exampleOf(name), `/help ${name}`]))
			expect(inLineMode(line, input).output).toEqual([refusal]);
	});

	test('works in paxos-chat monitor if it only shows the replicas', () => {
		const {state} = press(chat, "'/monitor' enter", monitor);
		expect(pictureOf(state, monitor)).toContain('Replicas');
		expect(press(state, 'shift+tab', monitor).state.view).toBe('log');
	});
});
