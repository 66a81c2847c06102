import {followPage, Reader, test, timeoutMs} from './assignment-reader.ts';

test(
	'docs/assignment.md works on one machine, and leaves identical logs after each case',
	() => followPage('one machine'),
	timeoutMs,
);

test(
	'docs/assignment.md works in zsh, on five machines with a shared home folder',
	() => followPage('a shared home folder'),
	timeoutMs,
);

test('a replica that finds the data of another machine names the flags that let it start', async () => {
	const reader = new Reader('a shared home folder');
	await reader.setUp();
	await reader.type(`r1$ unset PAXOS_CHAT_DATA PAXOS_CHAT_SECRET_FILE
r1$ paxos-chat replica 1
…if their machines share this directory, use \`--data data-1 --secret-file data/secret\` here…
r1$ paxos-chat replica 1 --data data-1 --secret-file data/secret &
… r1 is listening on …`);
});
