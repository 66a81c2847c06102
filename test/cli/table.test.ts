import {expect, test} from '@jest/globals';
import {formatTable} from '../../cli/table.ts';

test('formatTable aligns cells by their width on the screen', () => {
	const rows = ['田中', 'bob', 'ที่'].map(name => [name, 'x']);
	expect(formatTable(rows)).toEqual(['田中  x', 'bob   x', 'ที่     x']);
});
