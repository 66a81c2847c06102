import {expect, jest, test} from '@jest/globals';
import {ChangeReceiver} from '../../../../source/chat/model/protocol/changes.ts';
import {protocolVersion, type RenamedPeople} from '../../../../source/chat/model/protocol/events.ts';
import {Members} from '../../../../source/chat/model/state/members.ts';
import type {Principal} from '../../../../source/chat/server/endpoint/admission.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {ProfilePublisher} from '../../../../source/chat/server/endpoint/profile-publisher.ts';
import {personOf} from '../../../support/person-of.ts';

const opener = {claimsName: true, device: personOf('bob'), standing: 'open' as const, invitation: null};

const clientOf = (emit: (event: string, data: unknown) => void) =>
	({
		role: 'client',
		takesGuests: true,
		version: protocolVersion,
		socket: {id: 'id', emit},
	}) as unknown as ClientConnection;

/** Creates a publisher that has greeted one client. `lists` collects the renamed people of each broadcast. */
function startPublisher() {
	const members = new Members();
	const lists: Array<ReadonlyArray<string | null>> = [];
	const changes = new ChangeReceiver();
	const clients = [clientOf((event, data) => changes.receive(event, data))];
	const publisher = new ProfilePublisher({
		limits: defaultEndpointLimits,
		network: {
			publish(_ids, event, data) {
				const [, roster] = changes.receive(event, data);
				lists.push((roster as RenamedPeople).people.map(({nick}) => nick));
			},
		},
		chat: () => ({members}),
		appliedSlot: () => 1,
	});
	const rename = (nick: string) => members.open({...opener, intent: 'rename', nameKey: nick}, nick, 0);
	rename('bob');
	publisher.greet(clients[0]!);
	return {clients, lists, members, publisher, rename};
}

test('the roster is sent again after a rename that was undone, and for a new guest', () => {
	const {clients, lists, members, publisher, rename} = startPublisher();
	rename('robert');
	publisher.publishRoster(clients, 0);
	members.open({...opener, device: personOf('ann'), nameKey: 'ann'}, 'ann', 0);
	publisher.publishRoster(clients, 1000);
	expect(lists).toHaveLength(2);
	rename('bob');
	rename('robert');
	publisher.publishRoster(clients, 2000);
	expect(lists).toEqual([['robert'], ['robert'], ['robert']]);
});

test('a change of the roster is sent although a new client has been greeted with it', () => {
	const {clients, lists, publisher, rename} = startPublisher();
	rename('robert');
	clients.push(clientOf(() => {}));
	publisher.greet(clients[1]!);
	publisher.publishRoster(clients, 0);
	expect(lists).toEqual([['robert']]);
});

test('a list of renamed people that is held back is not rebuilt for every message', () => {
	const {clients, lists, members, publisher, rename} = startPublisher();
	rename('robert');
	expect(publisher.publishRoster(clients, 0)).toBe(true);
	const build = jest.spyOn(members, 'renamedPeople');
	rename('rob');
	for (let count = 0; count < 10; count++) expect(publisher.publishRoster(clients, 0)).toBe(false);
	expect(build).not.toHaveBeenCalled();
	rename('bert');
	expect(publisher.publishRoster(clients, 60_000)).toBe(true);
	expect(lists).toEqual([['robert'], ['bert']]);
});

test('a profile is sent again after a rename that was undone', () => {
	let members = new Members();
	const publisher = new ProfilePublisher({
		limits: defaultEndpointLimits,
		network: {publish() {}},
		chat: () => ({members}),
		appliedSlot: () => 1,
	});
	const principal = {device: opener.device, person: opener.device} as Principal;
	const renameTwice = () => {
		for (const nick of ['bob', 'robert']) members.open({...opener, intent: 'rename', nameKey: nick}, nick, 0);
	};
	renameTwice();
	const profile = publisher.changedProfileOf(principal);
	expect(profile?.nick).toBe('robert');
	members.open({...opener, device: personOf('ann'), nameKey: 'ann'}, 'ann', 0);
	expect(publisher.changedProfileOf(principal)).toBeUndefined();
	renameTwice();
	expect(publisher.changedProfileOf(principal)).toEqual(profile);
	// A state transfer may skip over the renames.
	members = new Members(structuredClone(members.state()));
	expect(publisher.changedProfileOf(principal)).toEqual(profile);
});

test("a new device is reported to its person's clients, also behind a gateway, and to nobody else", () => {
	const {members, publisher} = startPublisher();
	const principalOf = (name: string) => ({device: personOf(name), person: personOf(name)});
	const told: string[] = [];
	const connectionOf = (name: string, role: string, own: string, ...others: readonly string[]) =>
		({
			role,
			principal: principalOf(own),
			others: new Map(others.map(other => [other, principalOf(other)])),
			socket: {emit: () => told.push(name)},
		}) as unknown as ClientConnection;
	const connections = [
		connectionOf('laptop', 'client', 'bob'),
		connectionOf('gateway', 'client', 'irc', 'bob'),
		connectionOf('ann', 'client', 'ann'),
		connectionOf('monitor', 'monitor', 'bob'),
	];
	publisher.publishProfiles(connections);
	told.length = 0;
	members.link({...opener, type: 'link', invitation: 'word'}, 0);
	members.addDevice(personOf('thief'), '', 'word', 0);
	publisher.publishProfiles(connections);
	expect(told).toEqual(['laptop', 'gateway']);
});

test('a new client learns who has changed their nick', () => {
	const {publisher, rename} = startPublisher();
	rename('robert');
	const emit = jest.fn();
	publisher.greet(clientOf(emit));
	expect(emit.mock.calls).toMatchObject([['roster', {people: [{nick: 'robert', formerNicks: ['bob']}]}]]);
});
