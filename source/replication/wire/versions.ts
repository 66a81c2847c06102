import type {Slot} from '../../consensus/index.ts';

/** Readers of the log after `slot` must implement at least this version of the state machine. */
export type LogVersion = {readonly version: number; readonly slot: Slot};

/**
 * Version negotiation for a program whose protocol is `current`. Each release also speaks the version before
 * its own, unless that is below `oldest`, so that a cluster can be upgraded one replica at a time. The dialer
 * announces its version when it connects, and the server's challenge says which one both ends use.
 */
export function negotiateVersions(current: number, oldest = 0) {
	const previous = current - 1;
	return {
		/**
		 * Returns the version for the challenge. `announced` is untrusted. An older dialer is offered the
		 * previous version even if that is unsupported, so that it sends its hello and is told why it is refused.
		 */
		chooseVersion: (announced: unknown): number => (Number(announced) >= current ? current : previous),
		isSupported: (version: number): boolean => version <= current && version >= Math.max(previous, oldest),
		/** Explains the mismatch and which program to update, phrased to follow the other side's name. */
		describeMismatch(version: number): string {
			if (version < oldest) return `speaks protocol ${version}, but at least ${oldest} is needed: update it`;
			const versions = `speaks protocol ${version}, but this program speaks ${current}`;
			return version < previous
				? `${versions}: update it to the intermediate release first, and then to this one`
				: `${versions}: update this program to the intermediate release first, and then to that one`;
		},
	};
}
