import {identityOfNick} from '../../source/chat/model/people/invitation.ts';
import {deviceIdOf, type Identity} from '../../source/chat/model/protocol/identity.ts';
import {nameKeyOf} from '../../source/chat/model/protocol/names.ts';
import {spellingLogVersion} from '../../source/chat/model/state/log-version.ts';
import {mainRoom, targetOf} from '../../source/chat/model/state/rooms.ts';
import type {Original, RequestTarget} from '../../source/chat/model/state/types.ts';
import {Random} from '../../source/simulation/random.ts';
import {type Author, LogWriter} from '../log-writer.ts';

/** How much a team has and does. Every number grows by the same factor. */
export type Size = {
	/** The messages in the chat's history. */
	readonly history: number;
	readonly people: number;
	readonly rooms: number;
	/** The messages that a row sends. */
	readonly sent: number;
};

export const sizeOf = (factor: number): Size => ({
	history: Math.ceil(30_000 * factor),
	people: Math.ceil(15 * factor) + 1,
	rooms: Math.ceil(20 * factor),
	sent: Math.ceil(200 * factor),
});

const userNick = 'bench';
/** The flags that select the benchmark's person. */
export const asUser = ['--nick', userNick];
/** The person's rooms besides the main one. */
export const joinedRooms = Array.from({length: 19}, (_, index) => `#room${index}`);
/**
 * How many messages #quiet has, and the person's conversation with person0, and how many replies the thread.
 */
export const quietCount = 20;
export const threadRoot = 2;

/** The letters of each language, and a word that only the chat's first message contains. */
export const languages = {
	English: {letters: 'eeettaaooiinnsshrdlcumwfgypbvk', rareWord: 'quizzically'},
	Polish: {letters: 'aaaiiiooeeezznnrrwwsstcykdpmujlbghłęąóżś', rareWord: 'źdźbło'},
	Greek: {letters: 'αααοοιιεεττσννηυρπκμλωδγάέίό', rareWord: 'ψυχρός'},
	Russian: {letters: 'ооеееааиинтсрвлкмдпуяыьгзбй', rareWord: 'щёлочь'},
	Hindi: {letters: 'कररनसतहमलपयवदबाािीेें्', rareWord: 'झोंपड़ी'},
	Chinese: {letters: '的一是不了人我在有他这中大来上个们到说时要就出会', rareWord: '熊猫'},
} as const;

const extras = ['👍', '"quoted"', 'café', 'https://example.org/a/b', '`code`', '@person0'];

/**
 * Returns a seeded source of sentences in all languages, in which a few words are frequent and most are rare.
 */
export function createSentences(): () => string {
	const random = new Random(1);
	const repeat = (count: number, create: () => string) => Array.from({length: count}, create);
	const vocabularies = Object.values(languages).map(({letters}) =>
		repeat(5000, () => repeat(random.between(2, 8), () => random.pick([...letters])).join('')),
	);
	return () => {
		const words = random.pick(vocabularies);
		const word = () =>
			random.chance(0.01) ? random.pick(extras) : words[Math.floor(words.length ** random.next()) - 1]!;
		return repeat(random.between(3, 22), word).join(' ');
	};
}

const privateTarget = (author: Author, {client, nick}: Author): RequestTarget => ({
	room: `@${nick}`,
	nameKey: nameKeyOf(nick),
	readers: [author.client, client],
	salt: author.client,
});

const originalOf = ({client, nick}: Author, room: string): Original => ({
	author: client,
	nick,
	room,
	readers: null,
});

/**
 * Writes a team's chat.jsonl, in a version that the previous release reads too. About 2% of the messages are
 * private, 2% are edits, 3% replies and 4% reactions. Of the others, 70% are in the main room. The messages
 * of `quietCount` are spread evenly over the history. `account` is the key from which that of the benchmark's
 * person is derived.
 */
export function writeTeamChat(path: string, {history, people, rooms}: Size, account: Identity): void {
	const random = new Random(2);
	const sentence = createSentences();
	const log = new LogWriter(path, people, spellingLogVersion);
	const rareWords = Object.values(languages).map(({rareWord}) => rareWord);
	log.add(log.authors[0]!, {text: rareWords.join(' ')});
	const user = log.open(userNick, deviceIdOf(identityOfNick(account.word, userNick).publicKey));
	const partner = log.authors[0]!;
	log.add(partner, {text: 'who has the keys?'});
	if (log.position !== threadRoot) throw new Error('the thread has another root');
	let lastInThread = threadRoot;
	let quiet = 0;
	while (log.position < history) {
		if (log.position >= (quiet * history) / quietCount) {
			quiet++;
			log.add(partner, {text: `quiet ${quiet}.`, target: targetOf('#quiet')!});
			log.add(partner, {text: `private ${quiet}.`, target: privateTarget(partner, user)});
			const reference = {kind: 'reply', position: quiet % 2 === 0 ? lastInThread : threadRoot} as const;
			log.add(partner, {text: sentence(), target: {reference}, original: originalOf(partner, mainRoom)});
			lastInThread = log.position;
		}

		const author = random.pick(log.authors);
		const other = random.pick(log.authors.filter(each => each !== author));
		if (random.chance(0.02)) {
			log.add(author, {text: sentence(), target: privateTarget(author, other)});
			continue;
		}

		const room = random.chance(0.7) ? mainRoom : `#room${random.below(rooms)}`;
		const target = targetOf(room);
		log.add(author, {text: sentence(), ...(target && {target})});
		const {position} = log;
		const original = originalOf(author, room);
		if (random.chance(0.02))
			log.add(author, {text: sentence(), target: {reference: {kind: 'edit', position}}, original});
		if (random.chance(0.03))
			log.add(other, {text: sentence(), target: {reference: {kind: 'reply', position}}, original});
		if (random.chance(0.04))
			log.add(other, {text: '', target: {reference: {kind: 'react', position, emoji: '+1'}}, original});
	}

	log.flush();
}
