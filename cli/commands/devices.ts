import type {Client} from '../../source/chat/client/client.ts';
import {describeDevice, shortIdOf} from '../../source/chat/client/describe-devices.ts';
import {encodeInvitation} from '../../source/chat/model/people/invitation.ts';
import {describeDenial} from '../../source/chat/model/protocol/event-text.ts';
import type {Profile} from '../../source/chat/model/protocol/events.ts';
import {invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import type {LinkedDevice} from '../../source/chat/model/state/device-table.ts';
import {withoutFounding} from '../../source/chat/model/state/foundings.ts';
import {UsageError, UserError} from '../../source/common/errors.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import type {Flags} from '../arguments/flags.ts';
import {type WithTimeout, withClient} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {explainJoining, secondPeopleAdvice} from '../cluster/invitations.ts';
import {selectPerson} from '../cluster/select-person.ts';
import {log, printLine, printLines} from '../output.ts';
import {formatTable, formatUtc} from '../table.ts';

/** `paxos-chat link`: prints an invitation for the user's own next device. */
export function link(_: readonly string[], flags: Flags): Promise<void> {
	return withProfile(flags, async ({nick}, client, withTimeout) => {
		const word = newWord();
		const change = {type: 'link', invitation: invitationHashOf(word)} as const;
		const failure = await withTimeout(client.administer(change, nick));
		if (failure) throw new UserError(failure.reason);
		printLine(
			encodeInvitation(client.cluster, {
				cluster: withoutFounding(client.clusterId!),
				word,
				nick,
				isLink: true,
			}),
		);
		log(
			`this line is for your other device; whoever uses it first becomes ${nick}, and can read your private messages; it expires in 1 hour`,
		);
		explainJoining(client.cluster);
	});
}

/** `paxos-chat devices`: lists the user's devices. */
export function devices(_: readonly string[], flags: Flags): Promise<void> {
	return withProfile(flags, async profile => {
		const rows = profile.devices.map(each => [
			shortIdOf(each),
			each.name || '-',
			each.addedAt === 0 ? 'first device' : formatUtc(each.addedAt),
			each.id === profile.device ? '(this device)' : '',
		]);
		printLines(formatTable([['ID', 'NAME', 'ADDED', ''], ...rows]));
	});
}

/** `paxos-chat unlink DEVICE`: removes one of the user's devices, given its id or its name. */
export function unlink([wanted = '']: readonly string[], flags: Flags): Promise<void> {
	return withProfile(flags, async (profile, client, withTimeout) => {
		const device = findDevice(profile.devices, wanted);
		const removal = client.administer({type: 'removeDevice', removed: device.id}, profile.nick);
		const failure = await withTimeout(removal);
		// A device that removes itself may be disconnected before the result reaches it.
		const hasRemovedItself = failure?.code === 'denied' && device.id === profile.device;
		if (failure && !hasRemovedItself) throw new UserError(failure.reason);
		printLine(`${describeDevice(device)} is no longer a device of ${profile.nick}`);
		log(secondPeopleAdvice);
	});
}

/**
 * Returns the device with this id or, failing that, this name, since a stolen device can choose any name for
 * its twin. Throws a UserError unless there is exactly one.
 */
export function findDevice(linked: readonly LinkedDevice[], wanted: string): LinkedDevice {
	const byId = linked.filter(each => each.id === wanted || shortIdOf(each) === wanted);
	const found = byId.length > 0 ? byId : linked.filter(({name}) => name !== '' && name === wanted);
	if (found.length === 1) return found[0]!;
	if (found.length === 0) throw new UsageError(`${safeLine(wanted)}: ${describeDenial('deviceUnknown')}`);
	throw new UsageError(
		`several of your devices match ${wanted}: specify ${found.map(({id}) => id).join(' or ')}`,
	);
}

/** Connects as the user, and runs `use`. Rejects with a UserError if the chat does not know the user. */
async function withProfile(
	flags: Flags,
	use: (
		profile: Profile & {readonly nick: string},
		client: Client,
		withTimeout: WithTimeout,
	) => Promise<void>,
): Promise<void> {
	const context = await loadContext(flags);
	await withClient(context, await selectPerson(context), async (client, withTimeout) => {
		const profile = await withTimeout(client.untilProfile(), 'no replica answered');
		const {nick, person} = profile;
		if (nick === null) throw new UserError(describeDenial(person === '' ? 'deviceRemoved' : 'noName'));
		await use({...profile, nick}, client, withTimeout);
	});
}
