import {describe, expect, test} from '@jest/globals';
import type {MonitoredReplica} from '../../../source/chat/admin/monitor/monitor-store.ts';
import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import type {ScreenInput} from '../../../source/screen/cluster-view.ts';
import {healthyState} from '../../chat/client/fake-replica.ts';
import {
	downReplica,
	monitoredReplicaOf,
	noon,
	pendingOf,
	pictureOf,
	press,
	replicasOf,
	reporting,
	screenInputOf,
	statusWithHole,
	uiStateOf,
} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const small = {columns: 80, rows: 24};
const statusIn = (input: ScreenInput) =>
	press(uiStateOf(), "'/status' enter", input).state.notices.at(-1)!.text;

describe('the line on identical logs', () => {
	/** Returns the input after r0, r1 and r2 were compared at slot 20. */
	const inputWith = (...others: readonly MonitoredReplica[]) => {
		const {agreement} = screenInputOf().monitor;
		const compared = {
			hashes: agreement.hashes.slice(0, 3),
			description: 'identical up to slot 20 on r0 r1 r2',
		};
		const monitor = {replicas: replicasOf(5, ...others), agreement: {...agreement, ...compared}};
		return screenInputOf({...small, monitor});
	};
	const monitorView = uiStateOf({view: 'monitor'});

	test('names the running replicas that it does not cover', () => {
		const input = inputWith(reporting(3, {appliedSlot: 19}));
		const line = 'identical up to slot 20 on r0 r1 r2; r3 behind; r4 unchecked';
		expect(pictureOf(monitorView, input)).toContain(`✓ hashes ${line} ─`);
		expect(statusIn(input)).toContain(line);
	});

	test('keeps them in a narrow pane', () => {
		const input = {...inputWith(downReplica(3), reporting(4, {appliedSlot: 19})), columns: 40};
		expect(pictureOf(monitorView, input)).toContain('✓ same to 20: r0 r1 r2; r4 behind ');
	});

	test('names a replica that has lowered the slot', () => {
		const input = inputWith(monitoredReplicaOf(2, {state: 'behind'}), downReplica(3), downReplica(4));
		expect(pictureOf(monitorView, input)).toContain('on r0 r1 r2; r2 behind ─');
	});
});

describe('/status', () => {
	const serviceState = {...healthyState, activeVoters: [0, 1]};
	const answersOf = (isMember: boolean, client: Partial<ClientSnapshot>, connection = {}) => {
		const input = screenInputOf({info: {isMember}, client, connection});
		return [statusIn(input), inLineMode('/status', input).output.join()];
	};
	const both = (text: RegExp) => [expect.stringMatching(text), expect.stringMatching(text)];

	test('names a replica that is down, in the TUI and in line mode', () => {
		expect(answersOf(true, {serviceState})).toEqual(both(/^online; server 2 is down or cut off; /));
		expect(answersOf(false, {serviceState})).toEqual(both(/^online via r1; r2 is down or cut off; /));
	});

	test('tells a member which ones keep the chat from working', () => {
		const alone = {...healthyState, activeVoters: [1], hasQuorum: false};
		expect(answersOf(true, {serviceState: alone}, {state: 'no quorum'})).toEqual(
			both(/queued; server 0 and server 2 are down or cut off; /),
		);
	});

	test('names none without a current report of it', () => {
		const answers = [
			...answersOf(true, {serviceState: healthyState}),
			...answersOf(true, {serviceState: {...serviceState, isStarting: true}}),
			...answersOf(true, {serviceState}, {state: 'offline'}),
		];
		expect(answers.join()).not.toContain('down');
	});
});

describe('the legend of the log', () => {
	const legendOf = (text: string) => /╰─ (■ applied.*?) ─/.exec(text)?.[1];

	test.each(['monitor', 'log'] as const)('explains the symbols of an ordinary log in the view %s', view => {
		expect(legendOf(pictureOf(uiStateOf({view}), screenInputOf(small)))).toBe(
			'■ applied  ▓ decided  ○ hole  ∅ no-op  ▒ accepted  · none  ░ unknown',
		);
	});

	test('prefers the symbols that are shown in a narrow pane', () => {
		const slotStates = {...statusWithHole.slotStates, states: 'EEEEEEEEAAAA'};
		const status = {slotStates, appliedSlot: 8, decided: 8, accepted: 12};
		const replicas = [
			reporting(0, status),
			reporting(1, status),
			monitoredReplicaOf(2, {state: 'down', status: null}),
		];
		const input = screenInputOf({monitor: {replicas}, columns: 50, rows: 24});
		expect(legendOf(pictureOf(uiStateOf({view: 'log'}), input))).toBe(
			'■ applied  ▓ decided  ▒ accepted  ░ unknown',
		);
	});
});

test('the monitor says how long the messages of the user took', () => {
	const pending = [8, 340, 20].map((ms, key) =>
		pendingOf({key, state: 'decided', sinceMs: noon - ms, completedAt: noon}),
	);
	for (const [view, size] of [
		['monitor', small],
		['split', {columns: 110, rows: 36}],
	] as const)
		expect(pictureOf(uiStateOf({view}), screenInputOf({...size, client: {pending}}))).toContain(
			'yours took 8ms to 340ms',
		);
});
