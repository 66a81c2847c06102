import {execFileSync} from 'node:child_process';
import {appendFileSync, cpSync, symlinkSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {stripVTControlCharacters} from 'node:util';
import {expect, test} from '@jest/globals';
import {renderToString, Text} from 'ink';
import {createElement} from 'react';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/**
 * Renders overlapping boxes of styled text several times. Returns the frames, and how much text the last one
 * segmented.
 */
function render(ink: string): {readonly frames: readonly string[]; readonly segmented: number} {
	const script = String.raw`
		import {createElement as h} from 'react';
		const {Box, Text, renderToString} = await import('${ink}');
		const texts = ['zażółć ψυχρό', '漢字かな 가나 漢字漢字漢字漢字漢字漢字', '👩🏽‍💻 🇵🇱🇩🇪 ❤️ 1️⃣', '\u0301e\u0301 क्षि น้ำ', 'e\u0301 क्षि \u093f\ue000 น้ำ ကါ', '🏽x\u200by',
			'\u001b]8;id=chat;https://example.org/\u0007漢 a link that is too long for its row\u001b]8;;\u0007', 'a\u001b[2Jb\u0007'];
		const row = text => h(Text, {wrap: 'truncate-end'}, '> ', h(Text, {color: 'red', bold: true}, text), text);
		const frameOf = shift => renderToString(h(Box, {width: 30 + (shift >> 2), flexDirection: 'column', borderStyle: 'round', borderDimColor: true},
			...texts.map(row),
			h(Box, {position: 'absolute', left: shift, top: shift % 5, borderStyle: 'round'}, h(Text, {inverse: true}, texts[shift % 8])),
		));
		const frames = [0, 1, 2, 3, 4, 5, 6, 7, 8].map(frameOf);
		let segmented = 0;
		const {segment} = Intl.Segmenter.prototype;
		Intl.Segmenter.prototype.segment = function (text) {
			segmented += text.length;
			return segment.call(this, text);
		};
		frames.push(frameOf(8));
		process.stdout.write(JSON.stringify({frames, segmented}));`;
	const {NODE_OPTIONS: _, ...env} = process.env;
	return JSON.parse(
		execFileSync(process.execPath, ['--input-type=module', '-e', script], {
			env: {...env, FORCE_COLOR: '1', NODE_ENV: 'production'},
			encoding: 'utf8',
		}),
	);
}

/** Rewrites the styles of a frame in their shortest form, and leaves its text as it is. */
const normalize = (frame: string): readonly string[] => [
	stripVTControlCharacters(frame),
	renderToString(createElement(Text, {}, frame)),
];

test('draws the same frames as Ink alone, without segmenting unchanged rows again', () => {
	const plain = render('ink');
	const cached = render('./dist/cli/bundle/ink.js');
	expect(plain.frames[0]).toContain('\u001b[31m');
	expect(cached.frames.map(normalize)).toEqual(plain.frames.map(normalize));
	expect(cached.segmented).toBeLessThan(plain.segmented / 10);
});

test('fails the build if a file that it replaces has changed', () => {
	const ink = join(temporaryDirectory(), 'node_modules/ink');
	cpSync('node_modules/ink', ink, {recursive: true});
	symlinkSync(resolve('node_modules'), join(ink, 'build/node_modules'));
	appendFileSync(join(ink, 'build/output.js'), '// A later release.\n');
	const script = `
		import {bundle} from './cli/build/bundle.ts';
		import {leanInk} from './cli/build/lean-ink.ts';
		await bundle({entryPoints: [process.argv[1]], write: false, plugins: [leanInk]});`;
	const args = ['--input-type=module', '-e', script, join(ink, 'build/index.js')];
	expect(() => execFileSync(process.execPath, args, {stdio: 'pipe'})).toThrow('Ink has changed ./output.js');
});
