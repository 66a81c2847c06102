import {describe, expect, test} from '@jest/globals';
import {textOf} from '../../source-files.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory} from '../test-process.ts';

const [, section = ''] = /^## In the TUI$(.*?)^## /ms.exec(textOf('docs/assignment.md')) ?? [];
const codeSpansOf = (text: string): readonly string[] =>
	[...text.matchAll(/`([^`]+)`/g)].map(([, code]) => code!);

/** The rows of the table in docs/assignment.md: the keys to press, and the texts that must then appear. */
const steps = [...section.matchAll(/^\| (.+) \| (`.+) \| (.+) \|$/gm)].map(([, name, keys, texts]) => ({
	name: name!,
	keys: codeSpansOf(keys!),
	texts: codeSpansOf(texts!),
}));

/** Converts a text of the table, in which `…` stands for any text and a space for any number of spaces. */
const patternOf = (text: string): RegExp =>
	new RegExp(
		text
			.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')
			.replaceAll('…', '.*')
			.replaceAll(' ', ' +'),
	);

const dialog = /\[ Cancel \]/;
const prompt = /ann>/;

/** Presses a key or types a text, and waits for the response that a person would wait for. */
async function press(screen: TestTerminal, key: string): Promise<void> {
	const keys: Readonly<
		Record<string, readonly [bytes: string, response: Parameters<TestTerminal['waitUntil']>[0]]>
	> = {
		Enter: ['\r', text => !dialog.test(text) && !/ann> (?:\/batch|\/join|one|two|three)/.test(text)],
		Esc: ['\u001b', prompt],
		'Shift+Tab': ['\u001b[Z', /▸ r\d +● up|holes +\w/],
		'→': ['\u001b[C', /\[ Cancel \] +▸\[/],
		'←': ['\u001b[D', /slot/],
		K: ['K', dialog],
		R: ['R', dialog],
		S: ['S', dialog],
		a: ['a', /Kill replicas /],
	};
	const [bytes, response] = keys[key] ?? [key, patternOf(`ann> ${key}`)];
	await (key in keys ? screen.write(bytes) : screen.type(bytes));
	await screen.waitUntil(response);
}

describe('the TUI table of docs/assignment.md', () => {
	test.each([
		[80, 24],
		[120, 36],
	])(
		'works from top to bottom in one window of %d×%d',
		async (columns, rows) => {
			const directory = await TestDirectory.create(2);
			const screen = new TestTerminal(['--nick', 'ann'], {cwd: directory.path, columns, rows});
			await screen.waitUntil(/leader r0 +up 5\/5/);
			// Wait until the command menu no longer marks fault commands as unavailable.
			screen.write('\u0007kill');
			await screen.waitUntil(/\/kill \[replicas\] +kill replicas/);
			await press(screen, 'Esc');

			const seen = new Map<string, string>();
			for (const {name, keys, texts} of steps) {
				for (const key of keys) await press(screen, key);
				for (const text of texts) seen.set(name, await screen.waitUntil(patternOf(text)));
			}

			expect(seen.size).toBe(16);
			expect(seen.get('4: the primary skips a slot')).toMatch(/skips slot \d+: messages in later slots/);
			const clientOf = (name: string, text: string) =>
				new RegExp(`"${text}" +from client (\\w+)`).exec(seen.get(name)!)![1];
			expect(clientOf('… before the two messages', 'one')).not.toBe(
				clientOf('… and a no-op fills the hole', 'two'),
			);
		},
		240_000,
	);
});
