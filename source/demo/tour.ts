import type {Scenario} from './harness/scenario.ts';
import type {ScenarioCluster} from './harness/scenario-cluster.ts';
import type {TestCluster} from './harness/test-cluster.ts';
import {killLoop} from './scenarios/kill-loop.ts';
import {leaderCrash} from './scenarios/leader-crash.ts';
import {messageLoss} from './scenarios/message-loss.ts';
import {normalOperation} from './scenarios/normal-operation.ts';
import {skipSlot} from './scenarios/skip-slot.ts';
import {successiveLeaderCrashes} from './scenarios/successive-leader-crashes.ts';

/** One step of the tour that `paxos-chat demo` runs when given no arguments. */
export type TourStop<Cluster extends ScenarioCluster = TestCluster> = {
	readonly title: string;
	readonly scenario: Scenario<Cluster>;
	readonly repetitions: number;
};

/**
 * The four cases of the assignment, message loss, and the assignment's bonus. They have few repetitions, so
 * together they take under two minutes.
 */
export const tour: readonly TourStop<ScenarioCluster>[] = [
	{title: 'Case 1: many clients, identical logs', scenario: normalOperation, repetitions: 20},
	{title: 'Case 2: the leader crashes', scenario: leaderCrash, repetitions: 4},
	{title: 'Case 3: the next leader crashes too', scenario: successiveLeaderCrashes, repetitions: 2},
	{title: 'Case 4: a skipped slot', scenario: skipSlot, repetitions: 1},
	{title: 'Extra: lost messages', scenario: messageLoss, repetitions: 20},
	{title: 'Bonus: any number of crashes', scenario: killLoop, repetitions: 8},
];
