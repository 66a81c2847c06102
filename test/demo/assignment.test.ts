import {followPage, test, timeoutMs} from './assignment-reader.ts';

test(
	'docs/assignment.md works on one machine, and leaves identical logs after each case',
	() => followPage('one machine'),
	timeoutMs,
);
