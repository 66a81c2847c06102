// A bot that answers `!find WORDS`, and resumes where it stopped. See README.md.

import {existsSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {type ChatMessage, connect, replyTo} from 'paxos-chat';

const file = `${import.meta.dirname}/finder.json`;
let queue = Promise.resolve();
const client = await connect({
	chat: 'finder',
	subscribeFrom: existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : 'now',
	onMessages(messages) {
		for (const message of messages) queue = queue.then(() => handle(message));
	},
	onDenied(error) {
		console.error(error.message);
		process.exit(1);
	},
});
const finder = client.userSession('finder');

async function handle(message: ChatMessage) {
	await answer(message).catch(error => console.error(`skipped #${message.position}: ${error}`));
	writeFileSync(`${file}.new`, JSON.stringify({cluster: client.clusterId, after: message.position}), {
		flush: true,
	});
	renameSync(`${file}.new`, file);
}

async function answer(message: ChatMessage) {
	if (message.target?.isNotice || !message.text.startsWith('!find ')) return;
	const target = replyTo(message);
	const [first] = await client.read({
		...target,
		text: message.text.slice(6),
		before: message.position,
		by: 1,
		limit: 1,
	});
	const result = await finder.submit(first ? `${first.nick}: ${first.text}` : 'not found', {
		...target,
		isNotice: true,
	});
	if (result.status !== 'ok') throw new Error(result.reason);
}
