import type {Credentials} from '../../model/people/credentials.ts';
import type {Profile} from '../../model/protocol/events.ts';
import {deviceIdOf, type Identity} from '../../model/protocol/identity.ts';
import type {ClientError} from '../client-error.ts';
import type {Session} from './session.ts';

/** The latest profile of each device that uses a client. Only a gateway has more than its own. */
export class Profiles {
	readonly #byDevice = new Map<string, Profile>();
	/** Denials are kept by session, because the client's own key may still have access through the secret. */
	readonly #denied = new WeakSet<Session>();
	readonly #ownDevice: string;
	readonly #onOwnProfile: (profile: Profile) => void;
	readonly #waiters: Array<PromiseWithResolvers<Profile>> = [];

	constructor(own: Credentials, onOwnProfile: (profile: Profile) => void) {
		this.#ownDevice = deviceOf(own);
		this.#onOwnProfile = onOwnProfile;
	}

	get(device: string): Profile | undefined {
		return this.#byDevice.get(device);
	}

	/** Returns the id of a session's person if it is known, or '' if they have lost access. */
	personOf(session: Session): string | undefined {
		if (this.#denied.has(session)) return '';
		return this.get(session.credentials ? deviceOf(session.credentials) : this.#ownDevice)?.person;
	}

	/** Resolves with the next profile of the client's own device. */
	next(): Promise<Profile> {
		const waiter = Promise.withResolvers<Profile>();
		this.#waiters.push(waiter);
		return waiter.promise;
	}

	/** Rejects the promises of `next`. */
	fail(error: ClientError): void {
		for (const {reject} of this.#waiters.splice(0)) reject(error);
	}

	onProfile(profile: Profile): void {
		const previous = this.get(profile.device);
		// Ignore an outdated profile from a replica that is lagging.
		if (previous && profile.slot < previous.slot) return;
		this.#byDevice.set(profile.device, profile);
		if (profile.device !== this.#ownDevice) return;
		for (const {resolve} of this.#waiters.splice(0)) resolve(profile);
		this.#onOwnProfile(profile);
	}

	/** Records that those of `sessions` that bring the key of one of these devices have lost access. */
	onDenied(devices: readonly string[], sessions: readonly Session[]): void {
		for (const session of sessions)
			if (session.credentials && devices.includes(deviceOf(session.credentials))) this.#denied.add(session);
	}

	/** Drops the profile of a device that has no session left, unless it is the client's own. */
	forget(credentials: Credentials): void {
		const device = deviceOf(credentials);
		if (device !== this.#ownDevice) this.#byDevice.delete(device);
	}
}

/** Each wrong password makes a gateway look at all of its sessions, which must not hash all of their keys. */
const deviceIds = new WeakMap<Identity, string>();

function deviceOf({identity}: Credentials): string {
	if (!deviceIds.has(identity)) deviceIds.set(identity, deviceIdOf(identity.publicKey));
	return deviceIds.get(identity)!;
}
