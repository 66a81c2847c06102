const core = (...names: readonly string[]) => names.map(name => `test/consensus/${name}.test.ts`);

/** The source files that `npm run stryker` can mutate, each with the fast tests that it runs against them. */
export const ownTests: Readonly<Record<string, readonly string[]>> = {
	'source/consensus/acceptor.ts': core('*'),
	'source/consensus/learner.ts': core('*'),
	'source/consensus/proposer.ts': core('*'),
	'source/consensus/views.ts': core('views'),
	'source/consensus/voters.ts': core('voters', 'replica'),
	'source/chat/state/session-table.ts': ['test/chat/state/session-eviction.test.ts'],
	'source/replication/replica/driver.ts': ['test/replication/replica/driver.test.ts'],
	'source/replication/replica/linearizable-reads.ts': ['test/replication/replica/linearizable-reads.test.ts'],
};
