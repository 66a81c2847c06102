import type {Conversation} from '../state.ts';

/** How many rooms other people can add to the list. Those that the user has opened are never closed. */
const maxUnopened = 100;

/** A private conversation stays, because nothing else would announce its messages. */
const isClosable = ({name, isJoined}: Conversation): boolean => !isJoined && name.startsWith('#');

/**
 * Closes the rooms beyond `maxUnopened`, so that a flood displaces only itself. It takes them from the people
 * who have opened the most. Among equals it takes the middle one, which spares what came before and after a
 * flood from many identities.
 */
export function withoutSurplus(conversations: readonly Conversation[]): readonly Conversation[] {
	const unopened = conversations.filter(isClosable);
	if (unopened.length <= maxUnopened) return conversations;
	const authors = new Map(
		unopened.map(each => [each, [...new Set(each.mentions.map(({author}) => author))]]),
	);
	const counts = new Map<string, number>();
	const addToCounts = (conversation: Conversation, change: number) => {
		for (const author of authors.get(conversation)!) counts.set(author, (counts.get(author) ?? 0) + change);
	};
	for (const each of unopened) addToCounts(each, 1);
	// A conversation is ranked by its author with the fewest conversations. One without authors is closed
	// first.
	const rankOf = (each: Conversation) => Math.min(...authors.get(each)!.map(author => counts.get(author)!));
	while (authors.size > maxUnopened) {
		const byRank = Map.groupBy(authors.keys(), rankOf);
		const equals = byRank.get(Math.max(...byRank.keys()))!;
		const closed = equals[Math.floor(equals.length / 2)]!;
		addToCounts(closed, -1);
		authors.delete(closed);
	}

	return conversations.filter(each => !isClosable(each) || authors.has(each));
}
