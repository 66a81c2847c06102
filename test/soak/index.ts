import type {Scenario} from '../../source/demo/harness/scenario.ts';
import {scenarios as demoScenarios} from '../../source/demo/index.ts';
import {asymmetricPartition} from './scenarios/asymmetric-partition.ts';
import {farBehind} from './scenarios/far-behind.ts';
import {overload} from './scenarios/overload.ts';
import {reconnectStorm} from './scenarios/reconnect-storm.ts';
import {removalAmidCrashes} from './scenarios/removal-amid-crashes.ts';
import {slowDisk} from './scenarios/slow-disk.ts';
import {slowLink} from './scenarios/slow-link.ts';
import {smallHeap} from './scenarios/small-heap.ts';

/**
 * Scenarios that are not part of `paxos-chat demo`. They cover behaviour that needs real processes, disks and
 * links.
 */
export const soakScenarios: readonly Scenario[] = [
	asymmetricPartition,
	slowDisk,
	slowLink,
	smallHeap,
	reconnectStorm,
	overload,
	farBehind,
	removalAmidCrashes,
];

export const allScenarios: readonly Scenario[] = [...demoScenarios, ...soakScenarios];
