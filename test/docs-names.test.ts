/**
 * Checks that the developers' pages name only code that exists, and that the users' pages name no commits.
 */
import {basename, dirname} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {filesIn, textOf} from './source-files.ts';

const files = filesIn('source', 'cli', 'web', 'bench', 'test', 'docs', 'examples', '.github');

const developersPages = [
	...[
		'architecture',
		'development',
		'testing',
		'protocol',
		'chat-protocol',
		'design-questions',
		'dependencies',
	].map(name => `docs/${name}.md`),
	...files.filter(path => /^(?:source|cli|web|bench|test)\//.test(path) && basename(path) === 'README.md'),
];
const usersPages = ['README.md', ...files].filter(
	path => path.endsWith('.md') && !developersPages.includes(path),
);

/** Names from other projects, which our code has no reason to spell out. */
const foreignNames: readonly string[] = ['autoSelectFamily', 'LoadBalancer'];

/** Returns the contents of a page's code spans, which may be wrapped. Code blocks are left out. */
function codeSpansOf(page: string): readonly string[] {
	const prose = textOf(page).replace(/^ *```[\s\S]*?^ *```$/gm, '');
	return Array.from(prose.matchAll(/`([^`]+)`/g), ([, span]) => span!.replace(/\s+/g, ' '));
}

/**
 * Returns the words of a source file outside its comments. Strings count, since they name events and fields.
 */
function wordsOf(path: string): ReadonlySet<string> {
	// Strings are matched too, so that a `/*` or `//` inside one does not start a comment.
	const stringOrComment =
		/('(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\\n]|\\.)*`|\\.)|\/\*[\s\S]*?\*\/|\/\/.*/g;
	return new Set(textOf(path).replace(stringOrComment, '$1 ').match(/\w+/g));
}

/** The words of each source file. This one is left out, so that its examples vouch for nothing. */
const vocabularies = files
	.filter(path => /\.(?:tsx?|[cm]?js)$/.test(path) && path !== 'test/docs-names.test.ts')
	.map(wordsOf);

const fileName = /^[\w*./-]*[\w*]\.(?:tsx?|[cm]?js|css|md)$/;

/**
 * Returns the parts of a name such as `camelCase`, `PascalCase()` or `Class.#member`, or none for other text.
 */
function identifiersOf(span: string): readonly string[] {
	const name = /^#?[a-z]\w*(?:\.#?[a-z]\w*)*(?=$|\(.*\)$)/i.exec(span)?.[0];
	if (name === undefined || fileName.test(name) || !/[a-z][A-Z]|^[A-Z][a-z]/.test(name)) return [];
	return name.replaceAll('#', '').split('.');
}

/** Whether one file has all parts of the name, so that a member does not count for the wrong class. */
function isInCode(span: string): boolean {
	const identifiers = identifiersOf(span);
	return vocabularies.some(words => identifiers.every(identifier => words.has(identifier)));
}

/**
 * Whether the name, in which `*` is a wildcard, is a path from the repository root or the end of one. In a
 * README, such a partial path must lie below the README's folder.
 */
function isFile(name: string, page: string): boolean {
	const folder = basename(page) === 'README.md' ? `${dirname(page)}/` : '';
	const path = name.replaceAll('.', '\\.').replaceAll('*', '[^/]*');
	const pattern = new RegExp(`^(?:${folder}(?:.*/)?)?${path}$`);
	return files.some(file => pattern.test(file));
}

describe.each(developersPages)('%s', page => {
	const spans = [...new Set(codeSpansOf(page))].filter(span => !foreignNames.includes(span));

	test('names identifiers that occur in the code', () => {
		expect(spans.filter(span => !isInCode(span))).toEqual([]);
	});

	test('names source files that exist', () => {
		// Built files are not sources, and may not exist yet.
		const names = spans.filter(span => fileName.test(span) && !span.startsWith('dist/'));
		expect(names.filter(name => !isFile(name, page))).toEqual([]);
	});
});

describe('the check of names', () => {
	test('rejects a name that is gone, and a member of another class', () => {
		expect(['startReplica', 'Admission.writeDenial'].filter(isInCode)).toHaveLength(2);
		expect(['runInLineMode', 'NoSuchClass', 'Acceptor.writeDenial'].filter(isInCode)).toEqual([]);
	});

	test("rejects a file outside the README's folder", () => {
		expect(isFile('acceptor.ts', 'source/consensus/README.md')).toBe(true);
		expect(isFile('acceptor.ts', 'cli/README.md')).toBe(false);
	});

	test('has no needless exception', () => {
		const spans = developersPages.flatMap(codeSpansOf);
		expect(foreignNames.filter(name => !spans.includes(name))).toEqual([]);
	});
});

test("of the users' pages, only the changelog and the compatibility promises name commits", () => {
	// A hash has digits and letters. The ids in examples have another length, an ellipsis, or a file name
	// around them.
	const commit = /(?<![\w.-])(?=[a-f]*\d)(?=\d*[a-f])(?:[\da-f]{7,12}|[\da-f]{40})(?![\w…])/;
	expect(usersPages.filter(page => commit.test(textOf(page)))).toEqual([
		'docs/changelog.md',
		'docs/compatibility.md',
	]);
});
