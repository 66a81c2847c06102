import {beforeEach, describe, expect, test} from '@jest/globals';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import type {Rejection} from '../../../../source/chat/model/protocol/events.ts';
import type {SubmittedRequest, Target} from '../../../../source/chat/model/state/types.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {
	RequestIntake,
	type RequestIntakeOptions,
} from '../../../../source/chat/server/endpoint/request-intake.ts';

/** The requests in a fake core, which holds them until the test decides them. Each counts as 100 bytes. */
let held: SubmittedRequest[];
let rejected: Rejection[];
let refusal: string | undefined;
let refusalOfStrangers: string | undefined;
let scheduled: Array<() => void>;
let limited: string[];
let now: number;
let batchBytes: number;
let queueRequests: number;
let options: RequestIntakeOptions;
let intake: RequestIntake;

beforeEach(() => {
	held = [];
	rejected = [];
	refusal = undefined;
	refusalOfStrangers = undefined;
	scheduled = [];
	limited = [];
	now = 0;
	// Room for four requests in the core.
	batchBytes = 100;
	queueRequests = 20;
	const requests = {
		get size() {
			return held.length;
		},
		get clientBytes() {
			return held.length * 100;
		},
	};
	const submit = (given: readonly SubmittedRequest[], reason?: string) => {
		if (reason === undefined) held.push(...given);
		return {results: [], refused: reason === undefined ? [] : given};
	};
	options = {
		// Each write budget allows a burst of 1,024 requests, and then one per second.
		cluster: {
			writeBytesPerSecond: 200,
			get batchBytes() {
				return batchBytes;
			},
			get queueRequests() {
				return queueRequests;
			},
		},
		submit,
		queue: requests,
		limits: defaultEndpointLimits,
		lookups: {size: 0},
		appliedSlot: () => 1,
		members: () => ({
			isMember: person => person.startsWith('member'),
			isRegular: person => /^(?:member|regular)/.test(person),
		}),
		refusalReason: isStranger => refusal ?? (isStranger ? refusalOfStrangers : undefined),
		schedule: run => scheduled.push(run),
		onAnswered: () => {},
		onRejected: rejections => rejected.push(...rejections),
		onLimited: (address, nick, reason) => limited.push(`${address} ${nick} ${reason}`),
		now: () => now,
	};
	intake = new RequestIntake(options);
});

/** Runs the callbacks scheduled for the end of the event loop iteration. */
const endTurn = () => {
	while (scheduled.length > 0) scheduled.shift()!();
};
const decide = (count: number): string[] => {
	const decided = held
		.splice(0, count)
		.map(request => `${request.client}${'sequence' in request ? request.sequence : ''}`);
	intake.submitSoon();
	endTurn();
	return decided;
};
const connect = (
	nonce: string,
	isTrusted = false,
	network = '127.0.0.1',
	identity = {person: nonce, device: nonce},
) => {
	const principal = {...identity, isTrusted};
	const others = new Map<string, typeof principal>();
	return {
		nonce,
		address: '127.0.0.1',
		networks: [network],
		principal,
		others,
		principalOf: () => principal,
		isClosed: false,
	} as unknown as ClientConnection & {isClosed: boolean};
};
const submit = (connection: ClientConnection, count: number, text = '', target?: Target) => {
	const client = connection.nonce;
	const requestOf = (_: unknown, index: number): SubmittedRequest => ({
		type: 'message',
		client,
		session: 1,
		sequence: index + 1,
		nick: client,
		text,
		...(target && {target}),
	});
	intake.add(Array.from({length: count}, requestOf), connection);
	endTurn();
};

describe('RequestIntake', () => {
	test('does not propose messages of a session that no applied slot can have opened', () => {
		intake = new RequestIntake({...options, appliedSlot: () => 0});
		submit(connect('guest'), 2);
		expect(held).toEqual([]);
		expect(rejected).toMatchObject([{status: 'busy'}, {status: 'busy'}]);
	});

	const connectDevice = (device: string, nonce = device) =>
		connect(nonce, false, undefined, {person: 'member', device});

	test("a person's devices take turns, however many connections one of them has", () => {
		for (let count = 0; count < 10; count++) submit(connectDevice('stolen', `thief${count}`), 1);
		submit(connectDevice('owner'), 1);
		expect([...decide(1), ...decide(1), ...decide(1)]).toContain('owner1');
	});

	test('admits the removal of a device that has exhausted every budget it can', () => {
		batchBytes = 1_000_000;
		queueRequests = 1000;
		const remove = (device: string, removed: string, nonce: string) => {
			intake.add(
				[{type: 'removeDevice', client: device, nick: 'ann', nonce, device, removed, standing: 'none'}],
				connectDevice(device),
			);
			endTurn();
		};
		submit(connectDevice('stolen'), 2000, 'x'.repeat(4000));
		for (let count = 0; count < 100; count++) remove('stolen', 'nobody', `${count}`);
		remove('owner', 'stolen', 'once');
		expect(held.at(-1)).toMatchObject({removed: 'stolen'});
		expect(held.filter(({type}) => type === 'removeDevice')).toHaveLength(34);
	});

	test.each([
		[{kind: 'reply', position: 1}, 92],
		[{kind: 'react', position: 1, emoji: '+1'}, 63],
		[{kind: 'edit', position: 1}, 33],
		[{kind: 'delete', position: 1}, 6],
	] as const)('admits a burst of references like %j up to %i', (reference, admitted) => {
		batchBytes = 1_000_000;
		queueRequests = 1000;
		submit(connect('member'), 300, '', {reference});
		expect(held).toHaveLength(admitted);
	});

	test('admits eight lookups of a flood at a time, and gives another sender the next turn', () => {
		const lookups = {
			get size() {
				return held.length;
			},
		};
		intake = new RequestIntake({...options, cluster: defaults, lookups});
		submit(connect('member'), 100, '', {reference: {kind: 'reply', position: 1}});
		expect(held).toHaveLength(8);
		submit(connect('member-b'), 1);
		decide(8);
		expect(decide(1)).toEqual(['member-b1']);
	});

	test('submits requests immediately while the core has room', () => {
		submit(connect('a', true), 4);
		expect(held).toHaveLength(4);
	});

	test('batches requests while earlier ones are being decided, for at most one tick', () => {
		for (const name of 'abc') submit(connect(name, true), 1);
		expect(held).toHaveLength(1);
		intake.submitSoon();
		endTurn();
		expect(held).toHaveLength(3);
	});

	test('a client with few requests does not wait for one with many', () => {
		submit(connect('a', true), 15);
		expect(held).toHaveLength(4);
		submit(connect('b', true), 1);
		expect(decide(4)).toEqual(['a1', 'a2', 'a3', 'a4']);
		expect(decide(4)).toContain('b1');
	});

	test('eventually submits every request, and deduplicates retries', () => {
		const a = connect('a', true);
		submit(a, 15);
		submit(a, 15);
		const decided = new Set(Array.from({length: 10}, () => decide(3)).flat());
		expect([...decided]).toEqual(Array.from({length: 15}, (_, index) => `a${index + 1}`));
		expect(held).toEqual([]);
	});

	test('drops the requests of closed connections', () => {
		const a = connect('a', true);
		submit(a, 15);
		submit(connect('b', true), 3);
		a.isClosed = true;
		expect([...decide(4), ...decide(4)].slice(4)).toEqual(['b1', 'b2', 'b3']);
		expect(held).toEqual([]);
	});

	test('rejects clients above their fair share as busy when the queue is full', () => {
		submit(connect('a'), 25);
		expect(rejected).toHaveLength(5);
		expect(rejected[0]).toMatchObject({status: 'busy', client: 'a', sequence: 21});
		expect(limited).toEqual(['127.0.0.1 a openRequests']);
		submit(connect('b'), 12);
		expect(
			rejected.slice(5).map(request => `${request.client}${'sequence' in request ? request.sequence : ''}`),
		).toEqual(['b11', 'b12']);
	});

	test("fills only a fraction of a batch with untrusted requests, to keep the core's queue short", () => {
		batchBytes = 800;
		submit(connect('regular'), 10);
		expect(held).toHaveLength(1);
		submit(connect('a'), 10);
		expect(held).toHaveLength(1);
		submit(connect('operator', true), 5);
		expect(held.map(({client}) => client)).toEqual(['regular', ...Array<string>(5).fill('operator')]);
	});

	test('admits a few newcomer requests and then pauses, however many networks they come from', () => {
		batchBytes = 9600;
		for (let index = 0; index < 16; index++) submit(connect(`s${index}`, false, `10.0.0.${index}`), 10);
		expect(held.map(({client}) => client)).toEqual(['s0', 's0', 's0']);
		const decidedAt: number[] = [];
		for (now = 1; now <= 100; now++) for (const _ of decide(100)) decidedAt.push(now);
		expect(decidedAt).toEqual([1, 1, 1, 31, 31, 31, 61, 61, 61, 91, 91, 91]);
	});

	test('pauses newcomers for longer after a long message', () => {
		batchBytes = 3200;
		submit(connect('stranger'), 10, 'x'.repeat(3072));
		const decidedAt: number[] = [];
		for (now = 1; now <= 100; now++) for (const _ of decide(100)) decidedAt.push(now);
		expect(decidedAt).toEqual([1, 41, 81]);
	});

	test('stops reading from a newcomer for a second when they exceed their limit', () => {
		const connections = [connect('stranger'), connect('regular'), connect('operator', true)];
		for (const connection of connections) submit(connection, 25);
		expect(connections.map(({pausedUntil}) => pausedUntil)).toEqual([1000, undefined, undefined]);
	});

	test('keeps reading a connection that a regular shares with a flooding newcomer', () => {
		const connection = connect('stranger');
		(connection.others as Map<string, object>).set('regular', {person: 'regular', isTrusted: false});
		submit(connection, 25);
		expect([rejected.length, connection.pausedUntil]).toEqual([5, undefined]);
	});

	test('admits a regular when newcomers have used up their allowance', () => {
		batchBytes = 3200;
		submit(connect('stranger'), 10);
		submit(connect('regular'), 1);
		expect(held.map(({client}) => client)).toEqual(['stranger', 'regular']);
	});

	test('reserves most of a large queue for holders of the cluster secret', () => {
		queueRequests = 20_000;
		for (const stranger of ['a', 'b', 'c']) submit(connect(stranger), 1000);
		const count = rejected.length;
		expect(count).toBeGreaterThan(0);
		submit(connect('operator', true), 1000);
		expect(rejected).toHaveLength(count);
	});

	test('rate-limits each member separately, and the newcomers of a network together', () => {
		const mayWrite = (connection: ClientConnection) => {
			submit(connection, 1);
			return decide(1).length === 1;
		};
		const member = connect('member');
		const strangers = Array.from({length: 8}, (_, index) => connect(`s${index}`));
		// Write at the newcomers' maximum rate, during which their budget refills by one percent.
		for (; now < 10_350; now += 10) expect(mayWrite(strangers[(now / 10) % 8]!)).toBe(true);
		for (let count = 0; count <= 1024; count++) expect(mayWrite(member)).toBe(true);
		expect([mayWrite(member), mayWrite(strangers[0]!)]).toEqual([false, false]);
		expect(rejected.map(({client}) => client)).toEqual(['member', 's0']);
		expect(limited).toEqual(['127.0.0.1 s2 network', '127.0.0.1 member person']);
		expect([mayWrite(connect('operator', true)), mayWrite(connect('member 2'))]).toEqual([true, true]);
		// Rejected requests keep their place in the queue, and the newcomers are served round-robin.
		submit(strangers[0]!, 8);
		for (const stranger of strangers.slice(1)) submit(stranger, 1);
		const decided: string[] = [];
		for (let second = 0; second < 8; second++) {
			now += 1000;
			for (let count = 0; count < 3; count++) decided.push(...decide(1));
		}

		expect(decided.filter(name => name.startsWith('member'))).toEqual(['member1']);
		expect(new Set(decided.filter(name => name.startsWith('s'))).size).toBe(8);
	});

	test('gives the regulars of a network one budget, in which a light writer goes first', () => {
		const mayWrite = (connection: ClientConnection) => {
			submit(connection, 1);
			return decide(1).length === 1;
		};
		for (let count = 0; count <= 1024; count++) expect(mayWrite(connect(`regular ${count}`))).toBe(true);
		submit(connect('regular heavy'), 10);
		expect(held).toEqual([]);
		now += 1000;
		decide(0);
		expect(decide(1)).toEqual(['regular heavy1']);
		submit(connect('regular light'), 1);
		now += 1000;
		decide(0);
		expect(decide(1)).toEqual(['regular light1']);
		expect(mayWrite(connect('regular elsewhere', false, '10.0.0.1'))).toBe(true);
	});

	test('gives the uninvited people behind a gateway one budget', () => {
		for (let count = 0; count < 1100; count++) {
			const connection = connect(`guest ${count}`);
			Object.assign(connection.principal!, {isBehindGateway: true});
			submit(connection, 1);
			expect(decide(1)).toHaveLength(count <= 1024 ? 1 : 0);
		}
	});

	test('never delays 200 regulars behind one address who each write a line every 15 s', () => {
		intake = new RequestIntake({...options, cluster: defaults});
		for (let count = 0; now < 3_600_000; now += 75, count++) {
			submit(connect(`regular ${count % 200}`), 1, 'x'.repeat(100));
			decide(1);
		}

		expect(rejected).toEqual([]);
	});

	test('stops a network from opening thousands of sessions at once, which would evict other users', () => {
		const mayOpen = (person: string, isTrusted = false) => {
			const opening = {type: 'openSession', client: person, nonce: '', nick: 'a'} as const;
			intake.add([opening], connect(person, isTrusted));
			endTurn();
			return decide(1).length === 1;
		};
		let count = 0;
		for (; mayOpen(`stranger ${count}`); now += 10) count++;
		// The default settings allow twenty times as many sessions.
		expect(count).toBe(26);
		expect([mayOpen('late'), mayOpen('regular'), mayOpen('operator', true)]).toEqual([false, true, true]);
	});

	test('also rejects queued requests when writes are being refused', () => {
		submit(connect('a', true), 15);
		refusal = 'the disk is full';
		expect(decide(4)).toHaveLength(4);
		expect(rejected).toHaveLength(11);
		expect(rejected[0]).toMatchObject({status: 'busy', reason: refusal});
	});

	test('keeps the disk reserve for members and operators', () => {
		refusalOfStrangers = 'the disk is nearly full';
		submit(connect('stranger'), 2);
		submit(connect('regular'), 1);
		submit(connect('member'), 1);
		submit(connect('operator', true), 1);
		expect(rejected).toHaveLength(3);
		expect(rejected[0]).toMatchObject({status: 'busy', client: 'stranger', reason: refusalOfStrangers});
		expect(held.map(({client}) => client)).toEqual(['member', 'operator']);
	});
});
