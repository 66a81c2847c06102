import type {OutboxEntry} from '../../../source/chat/client/session/outbox.ts';
import type {Credentials} from '../../../source/chat/model/people/credentials.ts';
import {deviceIdOf} from '../../../source/chat/model/protocol/identity.ts';
import type {Slot} from '../../../source/consensus/index.ts';

/** A human being, as the simulation knows them. Nothing in here is read from the replicated state. */
export class Person {
	/** Every nick that the log has granted to the person, in order. */
	readonly nicks: string[];
	/** Every device that the person has had, oldest first. */
	readonly devices: Device[] = [];
	/** Set as soon as the operator asks for the revocation. */
	isRevoked = false;
	/** The number of the person's renames that may yet reach the log. */
	pendingRenames = 0;
	/** The slot of the revocation. */
	revokedAt: Slot | undefined;
	/** Whether the person may write only because the chat is open. */
	isGuest = false;

	constructor(nick: string) {
		this.nicks = [nick];
	}

	get id(): string {
		return this.devices[0]!.id;
	}

	get nick(): string {
		return this.nicks.at(-1)!;
	}

	addDevice(credentials: Credentials, withGroups: boolean): Device {
		const device = {
			id: deviceIdOf(credentials.identity.publicKey),
			person: this,
			credentials,
			withGroups,
			isThreatened: false,
			lostAt: undefined,
			outbox: [],
		};
		this.devices.push(device);
		return device;
	}
}

/** A key that acts for a person. */
export type Device = {
	readonly id: string;
	readonly person: Person;
	readonly credentials: Credentials;
	/** Whether the device's own terminals opt in to groups. A gateway decides that for all of its people. */
	readonly withGroups: boolean;
	/** Set if the device's requests may fail, because it has no right to write or is about to lose it. */
	isThreatened: boolean;
	/** The slot in which the device lost access. */
	lostAt: Slot | undefined;
	/** The content of the outbox file, which outlives a terminal. */
	outbox: readonly OutboxEntry[];
};

const hasAccessAt = ({lostAt}: Device, slot: Slot): boolean => lostAt === undefined || slot <= lostAt;

/**
 * Whether a device still gets its person's private messages. In an open chat, a revoked one keeps its access.
 */
export const isAttachedAt = (device: Device, slot: Slot): boolean =>
	hasAccessAt(device, slot) && slot <= (device.person.revokedAt ?? slot);
