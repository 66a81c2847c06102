import {expect, test} from '@jest/globals';
import {entriesOf} from '../../../source/screen/slash-commands/menu.ts';
import {enterLine, screenInputOf, uiStateOf} from '../fixtures.ts';

const browser = {
	hasCommand: () => true,
	hasKey: () => true,
	settings: ['theme', 'sidebar'],
	searchLimit: 'recent messages only',
};
const input = screenInputOf({info: {browser, isReadOnly: true}});

test.each([
	['set', '/set [setting] [value]', 'show or change settings: theme, sidebar', '/set theme light'],
	['topic', '/topic', 'show the topic', '/topic'],
])(
	'the help of a read-only page for /%s mentions only what works there',
	(name, usage, description, example) => {
		expect(entriesOf(name, uiStateOf(), input)[0]).toMatchObject({usage, description});
		expect(enterLine(`/help ${name}`, input).state.notices.at(-1)?.text).toBe(
			`${usage}: ${description}; for example ${example}`,
		);
	},
);
