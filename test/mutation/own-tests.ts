const within = (folder: string, ...names: readonly string[]) => names.map(name => `${folder}/${name}`);

/** Gives the same tests to several files of a folder. */
const share = (folder: string, names: readonly string[], ...tests: readonly string[]) =>
	Object.fromEntries(within(folder, ...names).map(name => [`${name}.ts`, tests]));

/**
 * The source files that `npm run stryker` can mutate, each with the tests that it runs against them. Tests
 * are glob patterns in `test`, without `.test.ts`. They run in this order, so put the closest ones first.
 */
export const ownTests: Readonly<Record<string, readonly string[]>> = {
	// Who is admitted, and as whom; who may read, write, edit or administer what.
	...share(
		'source/chat/model/state',
		['authorize', 'members', 'device-table', 'invitation-table', 'name-table'],
		...within('chat/model/state', 'devices', 'members', 'replicated-state'),
		...within('chat/server/endpoint', 'admission', 'profile-publisher'),
		'chat/server/list-members',
	),
	...share(
		'source/chat/model/state',
		['replicated-state', 'references', 'rooms'],
		...within(
			'chat/model/state',
			'replicated-state',
			'references',
			'devices',
			'members',
			'session-*',
			'replica-list',
		),
	),
	...share(
		'source/chat/server/endpoint',
		['admission', 'nicks', 'request-completion', 'client-connection', 'client-endpoint', 'session-router'],
		...within('chat/server/endpoint', 'admission', 'client-endpoint', 'read-marks', 'log-reader', 'presence'),
		...within('chat/model/state', 'devices', 'members'),
		'chat/server/people',
	),
	...share(
		'source/chat/model/protocol',
		['identity', 'client-codec'],
		'chat/model/protocol/{identity,client-codec}',
	),
	'source/replication/wire/authentication.ts': ['replication/wire/authentication'],
	...share(
		'source/replication/peers',
		['peer-transport', 'peer-connection'],
		'replication/peers/peer-transport',
	),
	'source/chat/server/monitoring/metrics.ts': ['chat/server/monitoring/metrics'],
	'cli/cluster/name-holders.ts': ['cli/commands/name-holders'],
	...share('source/node', ['joining/join', 'open-node'], 'node/{joining/join,faults,node}'),

	// How private messages, and facts about them, leave a replica or an IRC gateway.
	...share(
		'source/chat/server/endpoint',
		['message-gate', 'log-reader', 'subscriptions'],
		...within('chat/server/endpoint', 'message-gate', 'log-reader', 'subscriptions', 'admission'),
		'chat/server/reading',
	),
	...share(
		'source/chat/server/endpoint',
		['read-mark-exchange', 'profile-publisher', 'presence-table'],
		...within('chat/server/endpoint', 'profile-publisher', 'read-marks', 'presence', 'admission'),
	),
	'source/chat/model/people/read-mark-table.ts': ['chat/server/endpoint/read-marks'],
	'source/chat/model/state/readable-lines.ts': ['chat/model/state/readable-lines'],
	'source/chat/server/reference-lookups.ts': ['chat/server/reference-lookups'],
	'source/chat/server/monitoring/slot-summary.ts': ['chat/server/monitoring/slot-summary'],
	'source/chat/client/store/correspondents.ts': [
		'chat/client/store/correspondents',
		'chat/client/session/reissued-names',
	],
	'source/chat/admin/monitor/recording.ts': ['chat/admin/monitor/recording'],
	...share(
		'source/irc',
		['delivery', 'irc-gateway', 'irc-connection', 'chat-history', 'history', 'login', 'logins'],
		'irc/{history,irc-gateway,login}',
	),

	// Which value survives a restart, a checkpoint, a change of voters, a backup and a restore.
	...share(
		'source/consensus',
		['replica', 'acceptor', 'learner', 'proposer', 'voters'],
		'consensus/{acceptor,backlog,learner,paxos-made-simple,proposer,replica,voters}',
		'consensus/scripts',
	),
	...share('source/replication/journal', ['journal', 'recovery', 'journal-lengths'], 'replication/journal/*'),
	'source/replication/replica/checkpoints.ts': [
		'replication/replica/checkpoints',
		'chat/storage/log/chat-machine',
	],
	'source/replication/replica/hand-over.ts': [
		'replication/replica/hand-over',
		'chat/model/state/replica-list',
	],
	'source/replication/replica/voter-policy.ts': ['chat/server/chat-voters'],
	'source/chat/model/state/replica-list.ts': ['chat/model/state/replica-list'],
	...share(
		'source/chat/storage/log',
		['recover-chat', 'chat-machine'],
		'chat/storage/log/{recover-chat,chat-machine,chat-log}',
	),
	'source/replication/disk/replica-identity.ts': ['chat/storage/directory/replica-directory'],
	...share(
		'source/chat/admin/backup',
		['journal-values', 'copy-chat', 'restore', 'keep-recent'],
		...within('chat/admin/backup', 'journal-values', 'restore'),
		'releases/stored-chat',
	),
	'source/chat/client/session/outbox.ts': ['chat/client/session/outbox', 'simulation/clients/outbox'],
	'source/chat/storage/log/log-fetcher.ts': ['chat/storage/log/log-fetcher'],
	'source/chat/server/operator-commands.ts': ['chat/server/operator-commands'],
	'source/node/state/node-state.ts': ['node/state/{node-state,snapshot-equivalence}'],
	...share(
		'source/node/snapshots',
		['snapshot-fetcher', 'snapshot-files'],
		'node/snapshots/snapshot-transfer',
	),
	...share('source/node/state', ['retry-window', 'displaced-ids'], 'node/state/{retry-window,node-state}'),
	'source/node/recovery.ts': ['node/{faults,members}'],

	// The rest of the core and of its driver.
	'source/consensus/views.ts': ['consensus/views'],
	'source/chat/model/state/session-table.ts': ['chat/model/state/session-eviction'],
	'source/replication/replica/driver.ts': ['replication/replica/driver'],
	'source/replication/replica/linearizable-reads.ts': ['replication/replica/linearizable-reads'],
};
