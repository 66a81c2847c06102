import {describe, expect, jest, test} from '@jest/globals';
import {type FlagTexts, parseFlags} from '../../../cli/arguments/flags.ts';
import {startAdvice} from '../../../cli/cluster/advice.ts';
import {LocalReplicas} from '../../../cli/cluster/local-replicas.ts';
import {defaults} from '../../../source/chat/model/configuration/cluster.ts';
import {onCleanup} from '../../support/cleanup.ts';

const variables = {PAXOS_CHAT_DATA: 'data-client', PAXOS_CHAT_SECRET_FILE: 'own/secret'};

/** Returns the context of a command for a chat whose only replica is on `host`. */
function contextOf(host: string, environment: object, given: FlagTexts = {}) {
	const replaced = jest.replaceProperty(process, 'env', {...process.env, ...environment});
	onCleanup(() => replaced.restore());
	const cluster = {...defaults, f: 0, open: true, replicas: [{id: 77, host, port: 7100, bind: host}]};
	return {cluster, flags: parseFlags(given)};
}

describe('advice for another machine', () => {
	test.each<[string, object, FlagTexts, string]>([
		['omits the default data directory', {}, {}, ''],
		["omits this machine's variables", variables, {}, ''],
		['repeats the flags', variables, {data: ['a b'], secretFile: ['c']}, " --data 'a b' --secret-file c"],
	])('%s', (_, environment, given, expected) => {
		const {cluster, flags} = contextOf('ant', environment, given);
		for (const advice of [startAdvice({cluster, flags}), new LocalReplicas(cluster, flags).findOtherHost(77)])
			expect(advice?.split(' --config cluster.json')[1]).toBe(expected);
	});
});

test('advice for this machine spells out its variables, so that it works in any shell', () => {
	expect(startAdvice(contextOf('127.0.0.1', variables))).toMatch(
		/ --data data-client --secret-file own\/secret$/,
	);
});
