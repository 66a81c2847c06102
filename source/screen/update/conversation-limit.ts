import type {Conversation} from '../state.ts';

/** How many conversations other people can add to the list. Those that the user has opened are never closed. */
const maxUnopened = 100;

/**
 * Closes the conversations beyond `maxUnopened`, so that a flood displaces only itself. It takes them from the
 * people who have opened the most, and rooms before private conversations. Among equals it takes the middle
 * one, which spares what came before and after a flood from many identities.
 */
export function withoutSurplus(conversations: readonly Conversation[]): readonly Conversation[] {
	const unopened = conversations.filter(({isJoined}) => !isJoined);
	if (unopened.length <= maxUnopened) return conversations;
	const callers = new Map(
		unopened.map(each => [each, [...new Set(each.mentions.map(({author}) => author))]]),
	);
	const counts = new Map<string, number>();
	const addToCounts = (conversation: Conversation, change: number) => {
		for (const author of callers.get(conversation)!) counts.set(author, (counts.get(author) ?? 0) + change);
	};
	for (const each of unopened) addToCounts(each, 1);
	// A conversation is as dispensable as its most modest caller makes it, and most of all if it has none.
	const rankOf = (each: Conversation) =>
		Math.min(...callers.get(each)!.map(author => counts.get(author)!)) +
		(each.name.startsWith('#') ? 0.5 : 0);
	while (callers.size > maxUnopened) {
		const byRank = Map.groupBy(callers.keys(), rankOf);
		const equals = byRank.get(Math.max(...byRank.keys()))!;
		const closed = equals[Math.floor(equals.length / 2)]!;
		addToCounts(closed, -1);
		callers.delete(closed);
	}

	return conversations.filter(each => each.isJoined || callers.has(each));
}
