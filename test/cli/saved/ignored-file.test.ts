import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {IgnoredFile} from '../../../cli/saved/ignored-file.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/** Opens the file as a window does that has not noticed any later change yet. */
function open(directory: string) {
	const file = new IgnoredFile(directory);
	let nicks: readonly string[] = [];
	file.follow(event => {
		if (event.type === 'ignoredLoaded') nicks = [...event.ignored.values()];
	});
	file.close();
	return {file, nicks};
}

const people = (...nicks: readonly string[]) => new Map(nicks.map(nick => [`id of ${nick}`, nick]));

test("IgnoredFile keeps another window's additions and removals", () => {
	const directory = temporaryDirectory();
	open(directory).file.save(people('eve'));
	const [one, other] = [open(directory), open(directory)];
	one.file.save(people('kim'));
	other.file.save(people('eve', 'zed'));
	expect(open(directory).nicks).toEqual(['kim', 'zed']);
});

test('IgnoredFile keeps the valid entries of a damaged file, and a copy of it', async () => {
	const directory = temporaryDirectory();
	const text = JSON.stringify({people: [1, {person: 'a', nick: 'eve'}]});
	writeFileSync(join(directory, 'ignored.json'), text);
	const {file, nicks} = open(directory);
	expect(nicks).toEqual(['eve']);
	expect(readFileSync((await file.problem).split(' ').at(-1)!, 'utf8')).toBe(text);
});
