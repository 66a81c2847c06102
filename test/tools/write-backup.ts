/**
 * Writes the stored backup of the latest log version to test/chat/backup, using the built program. The chat is
 * the same every time, apart from its keys, ids and times. An existing backup is never replaced.
 */
import assert from 'node:assert/strict';
import {cpSync, existsSync, mkdirSync, writeFileSync} from 'node:fs';
import {basename, join} from 'node:path';
import {newCredentials} from '../../source/chat/client/credentials.ts';
import {createIdentity, invitationHashOf, newWord} from '../../source/chat/protocol/identity.ts';
import {latestLogVersion} from '../../source/chat/state/log-version.ts';
import {startCluster, until} from '../chat/server/test-cluster.ts';
import {runCommand} from '../cli/test-process.ts';
import {endFile} from '../support/cleanup.ts';

const destination = `test/chat/backup/backup-${latestLogVersion}`;
if (existsSync(destination)) {
	process.stderr.write(`${destination} exists: remove it first, unless its format has been released\n`);
	process.exit(2);
}

const cluster = await startCluster(0, {open: false});
const operator = cluster.connect({credentials: await cluster.operator()});

/** Connects a new device, and stores its identity next to the backup. */
function connect(device: string, invitation: string) {
	const word = newWord();
	const directory = join(destination, 'identities', device);
	mkdirSync(directory, {recursive: true});
	writeFileSync(join(directory, 'identity'), `${word}\n`);
	return cluster.connect({credentials: {...newCredentials(), identity: createIdentity(word), invitation}});
}

async function invite(nick: string) {
	const word = newWord();
	const invitation = invitationHashOf(word);
	assert.ifError(
		await operator.administer({type: 'invite', invitation, access: 'write', validForMs: 3_600_000}, nick),
	);
	const session = connect(nick, word).userSession(nick);
	assert.ifError(await session.open());
	return session;
}

try {
	const alice = await invite('alice');
	const bob = await invite('bob');
	const carol = await invite('carol');
	const link = newWord();
	assert.ifError(await bob.change({type: 'link', invitation: invitationHashOf(link)}));
	const phone = connect('phone', link);
	assert.ifError(await phone.administer({type: 'addDevice', name: 'phone'}, 'bob'));

	await alice.submit('hello from alice');
	await alice.submit('release day', {room: '#ops', isTopic: true});
	await alice.submit('the release is at ten', {room: '#ops'});
	await bob.submit('hello from bob');
	await bob.reply(3, 'I will be there');
	await alice.submit('for your eyes only', {room: '@bob'});
	await alice.edit(3, 'the release is at noon');
	await bob.submit('nobody else will see it', {room: '@alice'});
	await carol.react(3, '+1');
	await carol.submit('my password is hunter2');
	await carol.delete(10);
	assert.ifError(await bob.rename('robert'));
	await bob.submit('bob is now robert');
	await until(() => phone.store.profile?.nick === 'robert', 'the phone to learn the new nick');
	await phone.userSession('robert').submit('still between us', {room: '@alice'});
	await carol.submit('goodbye from carol');

	// The cluster's own file has settings that the program accepts only in tests.
	const {f, replicas} = cluster.config;
	writeFileSync(cluster.configPath, JSON.stringify({f, replicas, open: false}));
	const {code, stderr} = await runCommand(['backup', 'copy', '--data', cluster.dataDirectory(0)], {
		cwd: cluster.path,
	});
	assert.equal(code, 0, stderr);
	assert.equal(cluster.messages(0).length, 14);
	const filter = (path: string) => !['secret', 'lock'].includes(basename(path));
	cpSync(join(cluster.path, 'copy'), destination, {recursive: true, filter});
} finally {
	await endFile();
}
