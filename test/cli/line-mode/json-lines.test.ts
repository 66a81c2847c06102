import {describe, expect, test} from '@jest/globals';
import {parseJsonInput} from '../../../cli/line-mode/json-lines.ts';

describe('parseJsonInput', () => {
	test('shows the form of a date', () => {
		expect(parseJsonInput('{"read":{"before":"1.12.2026"}}')).toEqual({
			problem: expect.stringContaining('before: must be a date such as 2026-03-31'),
		});
	});

	test.each([
		['{"text":"hi"}', {message: {text: 'hi', room: '#main'}}],
		[
			'{"text":"hi","room":"@bob","notice":true}',
			{message: {text: 'hi', room: '@bob', kind: {isNotice: true}}},
		],
		['{"delete":3}', {message: {text: '', kind: {reference: {kind: 'delete', position: 3}}}}],
		['{"read":{"room":"#Ops","limit":2}}', {wanted: {after: 0, by: -1, limit: 2, room: '#ops'}}],
		[
			'{"read":{"after":"2026-12-01","before":90}}',
			{wanted: {after: 0, before: 90, by: -1, limit: 50, since: new Date(2026, 11, 1).getTime()}},
		],
		['{"away":null}', {state: {away: null}}],
	])('accepts %s', (line, result) => {
		expect(parseJsonInput(line)).toEqual(result);
	});

	test.each([
		'{"text":"the password","to":"bob"}',
		'{"text":"the password","Room":"@bob"}',
		'{"type":"edit","position":3,"text":"the password"}',
		'{"read":{"rooom":"#ops"}}',
		'{"away":7,"text":"hi"}',
		'"hi"',
		'null',
		'{',
	])('sends nothing for %s', line => {
		expect(parseJsonInput(line)).toEqual({});
	});
});
