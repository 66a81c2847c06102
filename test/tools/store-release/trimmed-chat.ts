/**
 * Writes a set's third chat: one whose old messages were dropped, with a long log, a second person and
 * `notify`.
 */
import {rmSync, writeFileSync} from 'node:fs';
import {enter, Workspace} from './workspace.ts';

async function writeAndDrop(chat: Workspace): Promise<void> {
	const cluster = await chat.startCluster();
	await chat.post('bob', [{text: 'hello from bob'}]);
	await chat.post('ann', [{text: 'soon dropped', room: '@bob'}, {text: 'the first that is kept'}]);
	await cluster.stop('SIGINT');
	await chat.run('operator', ['restore', 'data', '--replace', '--last', '1']);
}

/** Fills more than one section of the index, and ends with a deletion, whose checkpoint stores that index. */
async function writeLongLog(chat: Workspace): Promise<void> {
	for (let number = 4; number <= 23; number++)
		await chat.post('ann', [{text: `tick ${number} ${'.'.repeat(4000)}`, room: '#log'}], ['--nick', 'clock']);
	await chat.post('ann', [{text: 'the code is swordfish'}, {delete: 24}, {text: 'bob: are you there?'}]);
	await chat.untilErased('swordfish');
}

/** Leaves a mention that has rung, a level of notifications, a setting, and the draft of a reply. */
async function draftReply(chat: Workspace): Promise<void> {
	const screen = await chat.openScreen('bob', /are you there/);
	await enter(screen, '/set notify all');
	await enter(screen, '/set notifier true');
	await chat.untilStored('devices/bob', /settings\.json$/, 'notifier');
	await enter(screen, '/reply 26');
	await screen.type('half a reply');
	await screen.waitUntil(/half a reply/);
	screen.kill('SIGTERM');
	await screen.waitForExit();
	await chat.untilStored('devices/bob', /state\.json$/, 'half a reply');
}

/** Line mode keeps its rooms in the read marks. */
async function joinInLineMode(chat: Workspace): Promise<void> {
	const lines = await chat.openScreen('cyd', /you are cyd/, ['--plain']);
	await enter(lines, 'hello from cyd');
	await lines.waitUntil(/#27 /);
	await enter(lines, '/join #log');
	await chat.untilStored('data', /read-marks$/, '#log');
	await lines.dispose();
}

/** Leaves a private message that `notify` still has to announce. */
async function failToNotify(chat: Workspace): Promise<void> {
	writeFileSync(chat.path('notifier.sh'), 'exit 1\n');
	const notify = chat.start('bob', ['notify', 'sh', 'notifier.sh']);
	await notify.waitForLog(/calling sh/);
	await chat.post('ann', [{text: 'not announced yet', room: '@bob'}]);
	await chat.untilStored('devices/bob', /position\.json$/, '28');
	await notify.waitForLog(/called again/);
	await notify.stop('SIGTERM');
	rmSync(chat.path('notifier.sh'));
}

export async function writeTrimmedChat(checkout: string): Promise<Workspace> {
	const chat = new Workspace(checkout);
	await chat.directory.writeConfig(0);
	await writeAndDrop(chat);
	const cluster = await chat.startCluster();
	await writeLongLog(chat);
	await draftReply(chat);
	await joinInLineMode(chat);
	await failToNotify(chat);
	await chat.killCluster(cluster);
	return chat;
}
