import {hash} from 'node:crypto';
import {appendFileSync, readFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {languages} from './team-chat.ts';
import {usageOfCommand} from './usage.ts';

/** The plain jobs with which the rows are compared; bench/README.md describes them. */
export type Baseline = 'start' | 'ink' | 'grep' | 'hash' | 'parse' | 'append';

/**
 * A program that draws one word. It uses the bundled Ink, which loads several times faster than the package.
 */
const oneFrame = `
	import {react, render, Text} from '${import.meta.resolve('../../dist/cli/bundle/ink.js')}';
	render(react.createElement(Text, {}, 'hello')).unmount();`;

/**
 * Resolves with the CPU time of each baseline in milliseconds, for this chat.jsonl and these new messages.
 */
export async function measureBaselines(
	log: string,
	texts: readonly string[],
): Promise<Record<Baseline, number>> {
	const directory = dirname(log);
	// GNU time counts in hundredths of a second, so a short command is repeated.
	const commandMs = async (...command: string[]) => {
		const script = 'for _ in $(seq 20); do LC_ALL=C.UTF-8 "$@" || exit; done';
		return (await usageOfCommand(['sh', '-c', script, 'sh', ...command], directory)).cpuMs / 20;
	};
	return {
		start: await commandMs(process.execPath, '--eval', ''),
		ink: await commandMs(process.execPath, '--input-type=module', '--eval', oneFrame),
		grep: await commandMs('grep', '-ci', languages.English.rareWord, log),
		hash: meanCpuMs(() => hash('sha256', readFileSync(log))),
		parse: meanCpuMs(() => {
			for (const line of readFileSync(log, 'utf8').trimEnd().split('\n')) JSON.parse(line);
		}),
		append: meanCpuMs(() => {
			for (const text of texts)
				appendFileSync(join(directory, 'appended'), `${JSON.stringify({text})}\n`, {flush: true});
		}),
	};
}

function meanCpuMs(work: () => void): number {
	const start = process.cpuUsage();
	for (let runs = 1; ; runs++) {
		work();
		const {user, system} = process.cpuUsage(start);
		if (user + system > 200_000) return (user + system) / 1000 / runs;
	}
}
