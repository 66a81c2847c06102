/** The rule that a resumed state behaves from then on exactly like one that never stopped. */
import {isDeepStrictEqual} from 'node:util';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {
	decodeLogLines,
	encodeLogLine,
	kindOf,
	lineKinds,
} from '../../../../source/chat/model/state/log-lines.ts';
import {createVersionRequest} from '../../../../source/chat/model/state/log-version.ts';
import {findText, withoutTexts} from '../../../../source/chat/model/state/redaction.ts';
import {ReplicatedState, type StateSnapshot} from '../../../../source/chat/model/state/replicated-state.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import {emojiNames} from '../../../../source/chat/model/state/types.ts';
import {outcomeOf, RandomChat} from './random-chat.ts';

type Resume = (sessions: number, snapshot: StateSnapshot, chat: RandomChat) => ReplicatedState;

const fromSnapshot: Resume = (sessions, {end, ...content}) => {
	const stored = JSON.stringify(encodeState(content));
	return new ReplicatedState({sessions}, {...decodeState(JSON.parse(stored))!, end});
};

/** Resumes from the line that starts a log trimmed by `restore --last`. */
const fromStateLine: Resume = (sessions, {end, ...state}) => {
	const resumed = new ReplicatedState({sessions});
	resumed.replay(decodeLogLines(encodeLogLine({position: end.position, slot: end.slot, state}))!, end);
	return resumed;
};

/** Replays the log as a replica stores it, without the erased texts. */
const fromLog: Resume = (sessions, {end, references}, {slots}) => {
	const resumed = new ReplicatedState({sessions});
	for (const {outcome} of slots.slice(0, end.slot)) {
		const lines = Buffer.from(outcome.logText);
		const texts = outcome.messages
			.filter(({position}) => references.erased.includes(position))
			.map(({position}) => findText(lines, 0, position)!);
		resumed.replay(decodeLogLines(withoutTexts(lines, 0, {texts}).toString())!, outcome.end);
	}

	return resumed;
};

/** Like `toEqual`, but reports only the first difference, because the diff of a full table takes minutes. */
function expectSame(actual: unknown, expected: unknown, path: string): void {
	if (isDeepStrictEqual(actual, expected)) return;
	if (actual instanceof Object && expected instanceof Object)
		for (const key of Object.keys({...actual, ...expected}))
			expectSame(Reflect.get(actual, key), Reflect.get(expected, key), `${path}.${key}`);
	expect({[path]: actual}).toEqual({[path]: expected});
}

/**
 * Continues the chat with `step`, and checks that states resumed along the way give the same answers, write
 * the same log and end up equal. Snapshots are encoded late, as they are by a checkpoint.
 */
function checkResuming(chat: RandomChat, sessions: number, ways: readonly Resume[], step: () => void): void {
	const stops = ways.map(resume => {
		const snapshot = chat.state.state();
		times(60, step);
		return {resume, snapshot};
	});
	for (const {resume, snapshot} of stops) {
		const resumed = resume(sessions, snapshot, chat);
		expectSame(resumed.state(), snapshot, `${resume.name}: first state`);
		for (const {value, outcome} of chat.slots.slice(snapshot.end.slot))
			expectSame(outcomeOf(resumed, value), outcome, `${resume.name}: slot ${outcome.end.slot}`);
		expectSame(resumed.state(), chat.state.state(), `${resume.name}: last state`);
	}
}

const times = <T>(length: number, create: (index: number) => T): T[] =>
	Array.from({length}, (_, index) => create(index));

/** Links a new device to the person of `device`, and returns it. */
function addDevice(chat: RandomChat, device: number): number {
	const added = chat.newId();
	chat.apply(chat.link(device, added), chat.addDevice(added, added));
	return added;
}

/** Opens a session for a new person, and returns their device. */
function addPerson(chat: RandomChat): number {
	const device = chat.newId();
	chat.apply(chat.open(device));
	return device;
}

type Table = {
	readonly limit: number;
	/** Tries to add an entry. At first, person 0 has written message 1, and people 0 to 19 have sessions. */
	grow(chat: RandomChat): unknown;
	/** Only used to prove that the limit was reached. */
	size(state: StateSnapshot): number;
};

const maxSessions = 40;

/** Every table with a limit. */
const tables: Record<string, Table> = {
	sessions: {
		limit: maxSessions,
		grow(chat) {
			const client = chat.newId();
			chat.apply(chat.open(chat.random.pick([0, 1, 2, 3]), {client}));
			chat.apply(chat.post(client), chat.post(client));
		},
		size: ({sessions}) => sessions.length,
	},
	'names of a person': {
		limit: 8,
		grow: chat => chat.apply(chat.open(0, {name: chat.newId()}, {intent: 'rename'})),
		size: ({members}) => members.names.owned[0]![1].length,
	},
	strangers: {
		limit: 5000,
		grow(chat) {
			const person = addPerson(chat);
			chat.apply(...times(chat.random.pick([0, 1, 2]), () => chat.post(person)));
		},
		size: ({members}) => members.strangers.length,
	},
	invitations: {
		limit: 1000,
		grow: chat => chat.apply(chat.invite(chat.newId(), chat.random.pick(['write', 'read', 'gateway']))),
		size: ({members}) => members.invitations.length,
	},
	denials: {
		limit: 100,
		grow: chat => chat.apply(chat.open(chat.newId(), {}, {standing: 'none'})),
		size: ({members}) => members.denials.length,
	},
	renames: {
		limit: 100,
		grow: chat => chat.apply(createVersionRequest(), chat.open(0, {}, {intent: 'rename'})),
		size: ({members}) => members.recentRenames.length,
	},
	'links of a person': {
		limit: 4,
		grow: chat => chat.apply(chat.link(0, chat.newId())),
		size: ({members}) => members.invitations.length,
	},
	'devices of a person': {
		limit: 8,
		grow: chat => addDevice(chat, 0),
		size: ({members}) => members.devices.people[0]!.devices.length,
	},
	'removed devices': {
		limit: 1000,
		grow(chat) {
			const person = addPerson(chat);
			chat.apply(chat.removeDevice(person, addDevice(chat, person)));
		},
		size: ({members}) => members.devices.unlinked.length,
	},
	'removed first devices': {
		limit: 10_000,
		grow(chat) {
			const person = addPerson(chat);
			chat.apply(chat.removeDevice(addDevice(chat, person), person));
		},
		size: ({members}) => members.devices.retired.length,
	},
	rooms: {
		limit: 500,
		grow(chat) {
			const person = addPerson(chat);
			chat.apply(chat.post(person, {room: `#room${person}`, isTopic: true}));
		},
		size: ({rooms}) => rooms.length,
	},
	'edits of a message': {
		limit: 50,
		grow: chat => chat.apply(chat.refer(0, {kind: 'edit', position: 1})),
		size: ({references}) => references.edits[0]![1].length,
	},
	// Each message gets the 100 reactions that it can have, and one more. A thousand such messages fill the
	// table.
	reactions: {
		limit: 1000,
		grow(chat) {
			chat.apply(chat.post(chat.random.pick([0, 10, 11])));
			const {position} = chat.state;
			const react = (index: number) =>
				chat.refer(index % 20, {kind: 'react', position, emoji: emojiNames[Math.floor(index / 20)]!});
			chat.apply(...times(101, react));
		},
		size: ({references}) => references.reactions.filter(([, {length}]) => length === 100).length,
	},
};

const seeds = fc.noShrink(fc.nat());

describe('a resumed ReplicatedState behaves like one that never stopped', () => {
	test('for requests of every kind', () => {
		const kinds = new Set(['state']);
		fc.assert(
			fc.property(seeds, fc.integer({min: 1, max: 12}), (seed, sessions) => {
				const chat = new RandomChat(seed, sessions);
				const step = () => chat.applyRandom();
				times(20, step);
				checkResuming(chat, sessions, [fromSnapshot, fromStateLine, fromLog, fromSnapshot], step);
				for (const {outcome} of chat.slots)
					for (const line of decodeLogLines(outcome.logText)!) kinds.add(kindOf(line));
			}),
			{numRuns: 40},
		);
		expect(kinds).toEqual(new Set(lineKinds));
	});

	test.each(Object.entries(tables))('at the limit of %s', (_, {limit, grow, size}) => {
		fc.assert(
			fc.property(seeds, seed => {
				const chat = new RandomChat(seed, maxSessions);
				chat.apply(...times(20, device => chat.open(device)));
				times(20, () => chat.newId());
				chat.apply(chat.post(0), chat.post(0, {isTopic: true}));
				times(limit + 2, () => grow(chat));
				expect(size(chat.state.state())).toBe(limit);
				checkResuming(chat, maxSessions, [fromSnapshot, fromLog, fromSnapshot], () =>
					chat.random.chance(0.3) ? grow(chat) : chat.applyRandom(),
				);
			}),
			{numRuns: limit > 100 ? 1 : 5},
		);
	});
});
