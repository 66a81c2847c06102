import {test} from '@jest/globals';
import {scenarios} from '../../source/demo/index.ts';
import {tour} from '../../source/demo/tour.ts';
import {expectDemoToPass} from './demo-command.ts';

/** Reduced repetition counts, to keep the tests fast. */
const repetitionsOf: Record<string, number> = {failover: 3, 'full-cluster-crash': 1, 'isolated-rejoin': 1};

/** The scenarios outside the tour, which scenarios.test.ts runs. */
const names = scenarios.map(({name}) => name).filter(name => !tour.some(stop => stop.scenario.name === name));

test.each(names)('paxos-chat demo passes %s', name => expectDemoToPass(name, repetitionsOf[name]), 300_000);
