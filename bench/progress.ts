/** Shows progress on standard error: in place on a terminal, and otherwise line by line. */
export function showProgress(text: string): void {
	if (process.stderr.isTTY) {
		process.stderr.clearLine(0);
		process.stderr.write(`${text}\r`);
	} else if (text !== '') process.stderr.write(`${text}\n`);
}
