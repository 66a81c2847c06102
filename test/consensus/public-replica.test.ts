import {describe, expect, test} from '@jest/globals';
import {defaultOptions, type Input, Replica} from '../../source/consensus/public.ts';

const voter = {id: 0, storageId: 'storage'};
const commands = {keyOf: (command: string) => command, sizeOf: () => 1};

/** Starts a cluster of one replica with these options, and returns the commands that it decides. */
function decideWith(options: object): readonly string[] {
	const snapshot = {slot: 1, configuration: {epoch: 0, voters: [voter]}};
	const replica = new Replica({...defaultOptions, ...voter, ...options}, commands, [], snapshot);
	const inputs: Input<string>[] = [{type: 'request', now: 0, requests: ['hello']}];
	for (let step = 0; step < 20 && inputs.length > 0; step++) {
		const {decisions, messages} = replica.step(inputs.shift()!);
		if (decisions[0]) return decisions[0].value.requests;
		inputs.push({type: 'messages', now: 0, from: 0, messages: messages.map(({message}) => message)});
	}

	return [];
}

const expectRejected = (name: string, value: unknown) =>
	expect(() => decideWith({[name]: value})).toThrow(`\`${name}\` must be`);

describe('the options of the exported Replica', () => {
	const positive = [
		'staggerTicks',
		'windowSlots',
		'batchRequests',
		'batchBytes',
		'backlogBytes',
		'queueRequests',
	];
	const nonNegative = [
		'heartbeatTicks',
		'suspicionTimeoutTicks',
		'holeTimeoutTicks',
		'skipHoldTicks',
		'retainBytes',
	];

	test.each([...Object.keys(defaultOptions), 'id'])('need a valid %s', name => {
		for (const value of ['50', undefined, null, -1, Number.NaN]) expectRejected(name, value);
	});

	test.each<[string, unknown]>([
		['id', 0.5],
		['storageId', undefined],
		['staggerTicks', 21],
		['queueRequests', 1.5],
		['skipSlots', ['5']],
	])('do not allow %s to be %p', expectRejected);

	test.each(positive)('do not allow %s to be 0', name => expectRejected(name, 0));

	test.each(nonNegative)('allow %s to be 0', name => {
		expect(decideWith({[name]: 0})).toEqual(['hello']);
	});

	test('allow infinite timeouts and limits', () => {
		const entries = [...positive, ...nonNegative].map(name => [name, Number.POSITIVE_INFINITY]);
		expect(decideWith(Object.fromEntries(entries))).toEqual(['hello']);
	});
});
