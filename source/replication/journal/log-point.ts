import type {Slot} from '../../consensus/index.ts';
import {chainStart} from '../replica/hash-chain.ts';

/** The point in the log that a checkpoint covers. The journal stores it, and interprets only `slot`. */
export type LogPoint = {
	readonly slot: Slot;
	/** An application-defined counter, such as the number of items that the state machine has applied. */
	readonly position: number;
	/** The length and the hash of the checkpoint's data, by which the state machine verifies it. */
	readonly bytes: number;
	readonly hash: string;
};

/** The point before the first slot. */
export const logStart: LogPoint = {slot: 0, position: 0, bytes: 0, hash: chainStart};
