import {invitationHashOf} from '../../../source/chat/model/protocol/identity.ts';
import {maxEditsPerMessage} from '../../../source/chat/model/state/amendments.ts';
import {maxDevices, maxRenames} from '../../../source/chat/model/state/authorize.ts';
import type {Community} from './community.ts';
import {connectStranger} from './strangers.ts';
import type {Seat} from './terminal.ts';
import {demand} from './transcript.ts';

/**
 * Activities that run into a fixed limit at its real value. Each takes the seat of the operator, who has no
 * write budget and never loses access.
 */
export const excesses = [editTooOften, renameTooOften, linkTooManyDevices, bringTooManyPeople];

/** More people than may share a connection that is not a gateway's. */
const crowdSize = 10;

async function editTooOften({transcript}: Community, seat: Seat): Promise<void> {
	const result = await seat.terminal.say(seat, {kind: 'public', room: '#运维组'}, '草稿 📝');
	if (result.status !== 'ok') return;
	const original = transcript.entries[result.position - 1]!;
	const edit = () => seat.terminal.say(seat, {kind: 'edit', original}, '草稿 📝');
	// Other activities withdraw a few of these edits.
	await Promise.all(Array.from({length: maxEditsPerMessage + 10}, edit));
}

async function renameTooOften({simulation}: Community, {device, session, terminal}: Seat): Promise<void> {
	for (let count = 0; count <= maxRenames; count++)
		await terminal.call('rename', session.rename(`böss-${count}`));
	const renames = new Set(device.person.nicks).size - 1;
	demand(renames === maxRenames, 'delivery', () => `${terminal.name} was granted ${renames} new nicks`);
	simulation.cover('a person reached the limit on renames');
}

async function linkTooManyDevices(community: Community, {terminal}: Seat): Promise<void> {
	const link = (word: string) =>
		terminal.call(
			'link',
			terminal.client.administer({type: 'link', invitation: invitationHashOf(word)}, 'root'),
		);
	// This link must survive the later ones, since used links are evicted first.
	const spare = community.newWord();
	await link(spare);
	for (let count = 1; count < maxDevices; count++) {
		const word = community.newWord();
		const isAdded = !(await link(word)) && (await redeem(community, word));
		demand(isAdded, 'liveness', () => `${terminal.name} cannot have more than ${count} devices`);
	}

	const isFull = (await link(community.newWord())) && !(await redeem(community, spare));
	demand(isFull, 'delivery', () => `${terminal.name} can have too many devices`);
	community.simulation.cover('a person reached the limit on devices');
}

/**
 * Redeems a link, which a replica may not know yet. Resolves with false if its person has too many devices.
 */
async function redeem(community: Community, word: string): Promise<boolean> {
	const {client} = connectStranger(community.simulation, word);
	for (;;) {
		const failure = await client.administer({type: 'addDevice', name: 'phone'}, 'root');
		if (!failure || failure.denial === 'tooManyDevices') {
			client.close();
			return !failure;
		}

		await community.pause();
	}
}

export async function bringTooManyPeople({simulation}: Community): Promise<void> {
	const {client, host} = connectStranger(simulation);
	const open = () => client.session('gateway', {credentials: {identity: host.newIdentity()}}).open();
	const failures = await Promise.all(Array.from({length: crowdSize}, open));
	client.close();
	demand(failures.every(Boolean), 'privacy', () => 'one of a crowd has taken the nick gateway');
	if (failures.some(failure => failure?.denial === 'tooManyPeople'))
		simulation.cover('a connection reached the limit on people');
}
