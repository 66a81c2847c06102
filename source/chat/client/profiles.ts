import type {Profile} from '../protocol/events.ts';
import {deviceIdOf} from '../protocol/identity.ts';
import type {ClientError} from './client-error.ts';
import type {Credentials} from './credentials.ts';

/** The latest profile of each device that uses a client. Only a gateway has more than its own. */
export class Profiles {
	readonly #byDevice = new Map<string, Profile>();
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

	/** Returns the id of the person with these credentials, by default the client's user, if it is known. */
	personOf(credentials: Credentials | undefined): string | undefined {
		return this.get(credentials ? deviceOf(credentials) : this.#ownDevice)?.person;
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

	onDenied(devices: readonly string[]): void {
		for (const device of devices) {
			const profile = this.get(device);
			if (profile) this.#byDevice.set(device, {...profile, person: ''});
		}
	}

	/** Drops the profile of a device that has no session left. */
	forget(credentials: Credentials): void {
		this.#byDevice.delete(deviceOf(credentials));
	}
}

const deviceOf = ({identity}: Credentials): string => deviceIdOf(identity.publicKey);
