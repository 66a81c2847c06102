import {nameKeyOf} from '../../source/chat/model/protocol/names.ts';
import {spellingLogVersion} from '../../source/chat/model/state/log-version.ts';
import {mainRoom, targetOf} from '../../source/chat/model/state/rooms.ts';
import {Random} from '../../source/simulation/random.ts';
import {LogWriter} from '../log-writer.ts';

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

/** Returns a seeded source of sentences in all languages, in which a few words are frequent and most are rare. */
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

/**
 * Writes a team's chat.jsonl, in a version that the previous release reads too. About 2% of the messages are private,
 * 2% are edits and 4% reactions. Of the others, 70% are in the main room.
 */
export function writeTeamChat(path: string, {history, people, rooms}: Size): void {
	const random = new Random(2);
	const sentence = createSentences();
	const log = new LogWriter(path, people, spellingLogVersion);
	const rareWords = Object.values(languages).map(({rareWord}) => rareWord);
	log.add(log.authors[0]!, {text: rareWords.join(' ')});
	while (log.position < history) {
		const author = random.pick(log.authors);
		const other = random.pick(log.authors.filter(each => each !== author));
		if (random.chance(0.02)) {
			const readers = [author.client, other.client] as const;
			const target = {room: `@${other.nick}`, nameKey: nameKeyOf(other.nick), readers, salt: author.client};
			log.add(author, {text: sentence(), target});
			continue;
		}

		const room = random.chance(0.7) ? mainRoom : `#room${random.below(rooms)}`;
		const target = targetOf(room);
		log.add(author, {text: sentence(), ...(target && {target})});
		const {position} = log;
		const original = {author: author.client, nick: author.nick, room, readers: null};
		if (random.chance(0.02))
			log.add(author, {text: sentence(), target: {reference: {kind: 'edit', position}}, original});
		if (random.chance(0.04))
			log.add(other, {text: '', target: {reference: {kind: 'react', position, emoji: '+1'}}, original});
	}

	log.flush();
}
