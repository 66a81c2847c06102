import {isUnloaded} from '../../../source/chat/client/store/message-history.ts';
import type {ReadRequest} from '../../../source/chat/model/protocol/events.ts';
import {loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {Random} from '../../../source/simulation/random.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {scheduleFault} from '../faults/fault-schedule.ts';
import type {Community} from './community.ts';
import {intrude, monitor, skipHello} from './strangers.ts';
import {chooseReplica, type Seat} from './terminal.ts';
import {
	type Addressee,
	demand,
	type Entry,
	isFor,
	isInGroup,
	isShown,
	isTopic,
	peopleOf,
} from './transcript.ts';

const rooms = ['#main', '#运维组', '#运维组2'];
const words = ['red', '狐🦊', 'naïve', '"quoted"', '[x]'];

type Activity = (community: Community, seat: Seat, random: Random) => unknown;

/**
 * The actions that a person may take next and the events that may befall them, each with its relative
 * frequency.
 */
export const activities: Readonly<Record<string, readonly [weight: number, activity: Activity]>> = {
	post: [10, post],
	whisper: [14, whisper],
	'talk to a group': [10, talkToGroup],
	'refer within a group': [12, referWithinGroup],
	'reply by name': [4, replyByName],
	'revoke amid group talk': [1, amidGroupTalk((community, {device}) => community.revoke(device.person))],
	'rename amid group talk': [1, amidGroupTalk(rename)],
	'everybody talks': [
		2,
		(community, _seat, random) =>
			Promise.all(community.seats.map(seat => random.pick([post, whisper])(community, seat, random))),
	],
	paste: [2, (...context) => Promise.all([post, whisper, post].map(activity => activity(...context)))],
	'post a load message': [
		2,
		(_community, seat) => seat.terminal.say(seat, {kind: 'public', room: loadRoom}, 'load'),
	],
	'watch load tests': [1, (_community, {terminal}) => terminal.client.subscribeToLoads()],
	'paste a document': [1, pasteDocument],
	'set a topic': [3, setTopic],
	reply: [6, refer('reply')],
	edit: [10, refer('edit')],
	delete: [3, refer('delete')],
	react: [4, refer('react')],
	withdraw: [3, withdraw],
	read: [14, (community, {terminal}) => terminal.read(randomRead(community))],
	'many reads': [
		1,
		(community, {terminal}) =>
			Promise.all(Array.from({length: 10}, () => terminal.read(randomRead(community)))),
	],
	'read a slot': [3, readSlot],
	scroll: [8, scroll],
	'scroll to the end': [2, (_community, {terminal}) => terminal.client.store.releaseHistory()],
	'mark as read': [3, (_community, {terminal}) => terminal.markRead()],
	rename: [3, rename],
	restart: [3, (community, seat) => community.restart(seat)],
	'quit while sending': [2, quitWhileSending],
	'ask in vain': [3, (community, seat) => community.askInVain(seat)],
	intrude: [
		1,
		({simulation, terminals}, _seat, random) =>
			intrude(simulation, 'gateway', random.pick(terminals).device.credentials.invitation),
	],
	'skip the hello': [1, ({simulation}) => skipHello(simulation)],
	monitor: [1, ({simulation, transcript}) => monitor(simulation, transcript)],
	link: [2, (community, seat) => community.link(seat)],
	'remove a device': [
		6,
		async (community, seat) => {
			// Few people happen to have a second device.
			if (seat.device.person.devices.length === 1) await community.link(seat);
			await community.removeDevice(seat);
		},
	],
	recover: [1, (community, {device}) => community.recover(device.person)],
	revoke: [1, (community, {device}) => community.revoke(device.person)],
	redact: [1, redact],
	move: [4, ({simulation}, {terminal}) => terminal.client.moveTo(chooseReplica(simulation))],
	disconnect: [3, (_community, {terminal}) => terminal.host.breakConnections()],
	'bad network': [4, disturb],
};

function randomText(random: Random): string {
	return `${random.pick(words)} ${random.pick(words)}${random.chance(0.05) ? textOfBytes(3000) : ''}`;
}

function post(_community: Community, seat: Seat, random: Random): Promise<unknown> {
	return seat.terminal.say(seat, {kind: 'public', room: random.pick(rooms)}, randomText(random));
}

function setTopic(_community: Community, seat: Seat, random: Random): Promise<unknown> {
	return seat.terminal.say(
		seat,
		{kind: 'public', room: random.pick(rooms), isTopic: true},
		random.pick(words),
	);
}

/** Lengthens the log, so that a search has to read several sections of it. */
function pasteDocument(_community: Community, seat: Seat): Promise<unknown> {
	const say = () => seat.terminal.say(seat, {kind: 'public', room: '#main'}, textOfBytes(3900));
	return Promise.all(Array.from({length: 3}, say));
}

function whisper({people}: Community, seat: Seat, random: Random): Promise<unknown> {
	const nick = random.pick(random.pick(people).nicks);
	return seat.terminal.say(seat, {kind: 'private', to: addresseesOf(seat, [nick])}, randomText(random));
}

function addresseesOf({contacts}: Seat, nicks: readonly string[]): readonly Addressee[] {
	return nicks.map(nick => ({nick, known: contacts.get(nick)}));
}

/** Writes to several names. They may repeat a person, include the sender, or belong to nobody. */
function talkToGroup({people}: Community, seat: Seat, random: Random): Promise<unknown> {
	const candidates = people.filter(({isRevoked}) => !isRevoked || random.chance(0.3));
	const nicks = Array.from({length: random.between(2, 6)}, () => random.pick(random.pick(candidates).nicks));
	if (random.chance(0.05)) nicks[random.below(nicks.length)] = 'nobody';
	return seat.terminal.say(seat, {kind: 'private', to: addresseesOf(seat, nicks)}, randomText(random));
}

function referWithinGroup(community: Community, seat: Seat, random: Random): unknown {
	const kind = random.pick(['reply', 'reply', 'edit', 'delete', 'react'] as const);
	return refer(kind, isInGroup)(community, seat, random);
}

/** Replies in a group and names its people, as a screen does. Now and then it drops a name or adds one. */
function replyByName({people, transcript}: Community, seat: Seat, random: Random): unknown {
	const {person} = seat.device;
	const original = random.pick(
		transcript.entries.filter(entry => isShown(entry) && isInGroup(entry) && isFor(entry, person)),
	);
	if (!original) return undefined;
	const named = peopleOf(original).filter(each => each !== person);
	if (random.chance(0.2)) named.splice(random.below(named.length), 1);
	if (random.chance(0.2)) named.push(random.pick(people));
	// A reply is for the readers of its original, whomever the sender has known by their nicks before.
	const to = named.map(({nicks}) => ({nick: random.pick(nicks)}));
	return seat.terminal.say(seat, {kind: 'reply', original, to}, randomText(random));
}

/**
 * Lets people write to groups while a change is under way, so that some replicas have applied it and others
 * not.
 */
function amidGroupTalk(change: Activity): Activity {
	return async (community, seat, random) => {
		community.start(change(community, seat, random));
		for (let count = 0; count < 4; count++) {
			await sleep(community, random.between(1, 10));
			community.start(
				random.pick([talkToGroup, referWithinGroup])(community, random.pick(community.seats), random),
			);
		}
	};
}

function sleep({simulation}: Community, units: number): Promise<void> {
	return new Promise(resolve => simulation.eventQueue.schedule(units, resolve));
}

/** Refers to an earlier message, and now and then to one that the person has no right to. */
function refer(kind: 'reply' | 'edit' | 'delete' | 'react', isEligible = (_entry: Entry) => true): Activity {
	return ({transcript}, seat, random) => {
		const {person} = seat.device;
		const isAllowed = (entry: Entry) =>
			kind === 'edit' || kind === 'delete' ? entry.author === person : isFor(entry, person);
		const candidates = transcript.entries.filter(
			entry => isShown(entry) && isEligible(entry) && (isAllowed(entry) || random.chance(0.1)),
		);
		const original = random.pick(random.chance(0.5) ? candidates.slice(0, 2) : candidates);
		if (!original || transcript.isAmending(person, original)) return undefined;
		return seat.terminal.say(
			seat,
			kind === 'react' ? {kind, original, emoji: '+1'} : {kind, original},
			randomText(random),
		);
	};
}

async function quitWhileSending(community: Community, seat: Seat, random: Random): Promise<void> {
	community.start(random.pick([post, whisper, refer('reply'), refer('edit')])(community, seat, random));
	await sleep(community, random.between(1, 10));
	if (seat.terminal.seats.has(seat)) await community.restart(seat);
}

function withdraw({simulation}: Community, {session, terminal}: Seat, random: Random): void {
	const message = random.pick(terminal.client.store.getSnapshot().pending.filter(each => !each.completedAt));
	if (message && session.withdraw(message.key)) simulation.cover('a message was withdrawn');
}

export function randomRead({people, simulation: {random}, transcript: {entries}}: Community): ReadRequest {
	return {
		after: random.pick([0, random.below(entries.length)]),
		by: random.pick([-1, 1] as const),
		limit: random.pick([1, 3, 10, 500]),
		...(random.chance(0.4) && {before: random.between(1, entries.length + 5)}),
		...(random.chance(0.3) && {room: random.pick([...rooms, '@'])}),
		...(random.chance(0.4) && {text: random.pick(['red', '狐🦊 red', 'naïve', 'quoted'])}),
		...(random.chance(0.2) && {from: random.pick(random.pick(people).nicks)}),
	};
}

/** Reads the messages of a slot, which is one more route that a private text could take. */
async function readSlot({transcript}: Community, {terminal}: Seat, random: Random): Promise<void> {
	const {slot = 1} = random.pick(transcript.entries) ?? {};
	await terminal.call(`read slot ${slot}`, terminal.client.store.read({after: 0, by: 1, limit: 10, slot}));
}

async function scroll({simulation}: Community, {terminal}: Seat, random: Random): Promise<void> {
	const {store} = terminal.client;
	const gap = random.pick(store.getSnapshot().entries.filter(isUnloaded));
	if (!gap) return;
	const position = random.between(1, gap.position);
	const room = random.pick(rooms);
	const part = {name: room, room, includes: ({target}: ChatMessage) => (target?.room ?? '#main') === room};
	const load = random.pick<() => Promise<unknown>>([
		() => store.loadHistory(gap.position + 1, -1),
		() => store.loadHistory(position, random.pick([-1, 1] as const), part),
		() => store.loadOriginal(position),
		() => store.reveal(position),
	]);
	await terminal.call(`scroll to #${position}`, load());
	const snapshot = store.getSnapshot();
	terminal.checker.checkStore(snapshot);
	if (snapshot.messages.some(each => each.position <= gap.position))
		simulation.cover('a store loaded older messages');
}

async function rename(
	{simulation}: Community,
	{device, session, terminal}: Seat,
	random: Random,
): Promise<void> {
	const {person} = device;
	const {nicks} = person;
	// See `Community.revoke`.
	if (person.isRevoked && simulation.cluster.open) return;
	const nick = random.chance(0.3) ? random.pick(nicks) : `${nicks[0]}-${simulation.eventCount}`;
	person.pendingRenames++;
	if (await terminal.call(`rename to ${nick}`, session.rename(nick))) return;
	person.pendingRenames--;
	demand(nicks.includes(nick), 'delivery', () => `${terminal.name} was told of a rename that did not happen`);
	simulation.cover('a person was renamed');
}

async function redact(community: Community, _seat: Seat, random: Random): Promise<void> {
	const {entries} = community.transcript;
	const entry = random.chance(0.3) ? entries.findLast(isTopic) : random.pick(entries.filter(isShown));
	if (entry) await community.redact(entry);
}

/**
 * Stops a terminal from reading, narrows its link, or silently cuts it off from some replicas, for a while.
 */
function disturb({simulation}: Community, {terminal: {host}}: Seat, random: Random): void {
	if (random.chance(0.6)) host.stopReading();
	else if (random.chance(0.3)) random.pick([host.uplink, host.downlink]).kilobitsPerSecond = 16;
	else host.cut(simulation.ids.filter(() => random.chance(0.7)));
	scheduleFault(simulation, random.between(50, random.pick([300, 1000])), () => host.heal());
}
