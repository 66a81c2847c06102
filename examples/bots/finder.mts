// A bot that answers `!find WORDS`, and resumes where it stopped. See README.md.

import {existsSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {type ChatMessage, connect, replyTo} from 'paxos-chat';

const file = `${import.meta.dirname}/finder.json`;
const chat = 'finder';
const stored = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
if (!stored) {
	// Store where the chat ends, in case the bot restarts before its first message.
	const reader = await connect({chat, onDenied});
	const [last] = await reader.read({limit: 1});
	store(reader.clusterId, last?.position ?? 0);
	reader.close();
}

let queue = Promise.resolve();
const client = await connect({
	chat,
	subscribeFrom: stored ?? 'now',
	onMessages(messages) {
		for (const message of messages) queue = queue.then(() => handle(message));
	},
	onDenied,
});
const finder = client.userSession('finder');

function onDenied(error: Error) {
	console.error(error.message);
	process.exit(1);
}

function store(cluster: string | undefined, after: number) {
	writeFileSync(`${file}.new`, JSON.stringify({cluster, after}), {flush: true});
	renameSync(`${file}.new`, file);
}

async function handle(message: ChatMessage) {
	await answer(message).catch(error => console.error(`skipped #${message.position}: ${error}`));
	store(client.clusterId, message.position);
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
