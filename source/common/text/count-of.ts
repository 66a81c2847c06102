/** Formats a count with its singular or plural noun: `1 message`, `2 messages`. */
export const countOf = (count: number, noun: string, plural = `${noun}s`): string =>
	`${count} ${count === 1 ? noun : plural}`;
