import {test} from '@jest/globals';
import {FaultRun, type GatewayFault} from './fault-run.ts';

const schedules: Readonly<Record<string, readonly GatewayFault[]>> = {
	'lagging replicas': [
		'failover to a lagging replica',
		'new keys at a lagging replica',
		'a replica restarts',
	],
	'broken links': [
		'client links break',
		'replica links break',
		'writers leave in an outage',
		'client links break',
	],
	'restarts in outages': ['stop in an outage', 'kill in an outage', 'new keys at a lagging replica'],
	'interrupted starts': ['stop during the first login', 'kill', 'client links break', 'kill'],
};

test.each(Object.entries(schedules))(
	'the gateway keeps its promises despite %s',
	(_name, faults) => FaultRun.run(1, faults),
	300_000,
);
