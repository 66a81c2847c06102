/** Limits on the messages that a client keeps in memory or searches. */
export const defaultClientLimits = {
	/**
	 * The maximum number of history entries: while the user is at the end of the chat, and while scrolled back.
	 */
	keptMessages: 5000,
	keptHistoryMessages: 20_000,
	/** How far the history may exceed its limit before it is trimmed, so that trimming is amortized. */
	trimSlackMessages: 1000,
	/** How many of the newest entries always survive trimming. It must be less than `keptHistoryMessages`. */
	keptAtEnd: 500,
	/** How many decided messages, and how many failed ones, stay in `ClientSnapshot.pending`. */
	keptCompleted: 200,
	/**
	 * The least number of received messages that are kept for comparison with results that arrive after them.
	 */
	comparedMessages: 1000,
	/** The most messages that the outbox reads to find one whose result was lost. */
	searchedMessages: 5000,
};
export type ClientLimits = Readonly<typeof defaultClientLimits>;
