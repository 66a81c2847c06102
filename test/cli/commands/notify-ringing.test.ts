import {expect, test} from '@jest/globals';
import {ringingOn} from '../../../cli/commands/notify/ringing.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import {chatMessageOf, screenInputOf} from '../../screen/fixtures.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

test('ringingOn keeps the mentions from more rooms than a window lets others open', () => {
	const profile = {person: 'a'.repeat(32), nick: 'ann', formerNicks: []};
	const snapshot = {...screenInputOf().client, profile};
	const client = {store: {getSnapshot: () => snapshot}, cluster: {replicas: []}} as unknown as Client;
	const messages = Array.from({length: 150}, (_, index) =>
		chatMessageOf(index + 1, {nick: 'bob', text: '@ann', target: {room: `#room${index}`}}),
	);
	expect(ringingOn(client, temporaryDirectory())(messages)).toHaveLength(150);
});
