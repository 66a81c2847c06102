import {describe, expect, test} from '@jest/globals';
import {sharedCommandOf} from '../../../source/screen/line-mode/commands.ts';
import {enterLine, screenInputOf} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const input = screenInputOf({
	client: {rooms: [{name: '#dev', topic: '', topicBy: '', topicAt: 0}]},
	info: {ownsReplicas: true},
});

describe('a command that is typed as in other chats', () => {
	test.each([
		['/dm bob secret', '/msg NICK TEXT'],
		['/say bob secret', '/msg NICK TEXT'],
		['/mute', '/set notify never'],
		['/topic #new', '/join #new'],
		['/topic #dev release on Friday', '/join #dev'],
		['/topic #Dev: release', '/join #Dev'],
	])('such as %s sends nothing, and names %s', (line, advice) => {
		const text = expect.stringContaining(advice);
		expect(enterLine(line, input)).toMatchObject({state: {toast: {text, isError: true}}, effects: []});
		const note = line.endsWith('secret') ? ['it is kept as plain text, and will not run as a command'] : [];
		expect(inLineMode(line, input)).toMatchObject({output: [text, ...note], effects: []});
	});

	test.each(['#12 blocks us', '#developers wanted', 'see #dev'])('can still set the topic %s', text => {
		expect(enterLine(`/topic ${text}`, input).effects).toMatchObject([{type: 'say', text}]);
		expect(inLineMode(`/topic ${text}`, input).effects).toMatchObject([{type: 'say', text}]);
	});

	test('such as /exit asks the question of /quit', () => {
		expect(enterLine('/exit', input).state.mode).toEqual({
			...enterLine('/quit', input).state.mode,
			type: 'dialog',
		});
		expect(sharedCommandOf({text: '/exit'})).toBe('quit');
	});
});

test('/sa is no abbreviation of /save, but /sav is', () => {
	expect(enterLine('/sa bob secret', input)).toMatchObject({state: {toast: {isError: true}}, effects: []});
	expect(enterLine('/sav chat.txt', input).effects).toMatchObject([{type: 'save', path: 'chat.txt'}]);
});

test('/s is the status in line mode', () => {
	expect(inLineMode('/s', input)).toEqual(inLineMode('/status', input));
});
