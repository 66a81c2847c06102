/** Copies jest's terminal output from stdin to stdout, without escape sequences and without the lines that it erases. */
import {stripVTControlCharacters} from 'node:util';

/** Jest erases its progress report by repeating this sequence, which clears a line and moves up. */
const eraseLine = '\r\u001b[K\r\u001b[1A';

function print(lines) {
	for (const line of lines) process.stdout.write(`${stripVTControlCharacters(line).replaceAll('\r', '')}\n`);
}

/** The lines since the last erasure. The next one shows which of them stay. */
let held = [];
function addLine(line) {
	const parts = line.split(eraseLine);
	const erasedCount = parts.length - 1;
	if (erasedCount > 0) {
		print(held.slice(0, -erasedCount));
		held = [];
	}

	held.push(parts.at(-1));
}

let unfinished = '';
for await (const chunk of process.stdin.setEncoding('utf8')) {
	const lines = (unfinished + chunk).split('\n');
	unfinished = lines.pop();
	for (const line of lines) addLine(line);
}

if (unfinished !== '') addLine(unfinished);
print(held);
