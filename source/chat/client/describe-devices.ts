import type {LinkedDevice} from '../model/state/device-table.ts';

/** The number of hex digits of a device's id that are shown to users. */
const shortIdLength = 8;

export const shortIdOf = ({id}: LinkedDevice): string => id.slice(0, shortIdLength);

/** Names a device for its owner, as in `3fa2c1d0 (laptop)`. */
export const describeDevice = (device: LinkedDevice): string =>
	`${shortIdOf(device)} (${device.addedAt === 0 ? 'first device' : device.name || 'unnamed'})`;

/** Returns one sentence for each device that was added or removed between two lists of a person's devices. */
export function describeDeviceChanges(
	before: readonly LinkedDevice[],
	after: readonly LinkedDevice[],
): readonly string[] {
	const missingFrom = (devices: readonly LinkedDevice[]) => (device: LinkedDevice) =>
		!devices.some(({id}) => id === device.id);
	return [
		...after
			.filter(missingFrom(before))
			.map(
				each =>
					`you have a new device, ${describeDevice(each)}; if it is not yours, run: paxos-chat unlink ${shortIdOf(each)}`,
			),
		...before.filter(missingFrom(after)).map(each => `your device ${describeDevice(each)} was removed`),
	];
}
