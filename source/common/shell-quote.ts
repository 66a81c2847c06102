/** Quotes a word for a POSIX shell, unless it needs no quotes. */
export const shellQuote = (text: string): string =>
	/^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
