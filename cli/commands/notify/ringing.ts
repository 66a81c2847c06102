import {join} from 'node:path';
import {MonitorStore} from '../../../source/chat/admin/monitor/monitor-store.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import {maxDeviceFileBytes} from '../../../source/chat/device/device-file.ts';
import {nicksOf} from '../../../source/chat/model/people/names.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {rememberLast} from '../../../source/common/remember-last.ts';
import {isCountable, mentionsUser} from '../../../source/screen/attention.ts';
import type {ScreenInput} from '../../../source/screen/cluster-view.ts';
import {conversationOf} from '../../../source/screen/conversations.ts';
import {initialUiState} from '../../../source/screen/state.ts';
import {withRenames} from '../../../source/screen/update/people.ts';
import {withReadElsewhere} from '../../../source/screen/update/read-marks.ts';
import {ringingAmong, withUnread} from '../../../source/screen/update/unread.ts';
import {log} from '../../output.ts';
import {ConversationFile} from '../../saved/conversation-file.ts';
import {IgnoredFile} from '../../saved/ignored-file.ts';

/**
 * Returns a function that picks the messages that would ring in this device's window, by the rooms, levels
 * and ignored people in `directory`. It reads those at most once a second.
 */
export function ringingOn({store, cluster}: Client, directory: string) {
	const conversations = new ConversationFile(join(directory, 'state.json'), store.correspondents);
	const ignored = new IgnoredFile(directory);
	const report = (names: string) =>
		log(
			`${join(directory, names)} is damaged, unreadable or longer than ${maxDeviceFileBytes} bytes, so the wrong messages may ring; open the TUI on this device for details`,
		);
	void conversations.problem.then(() => report('state.json or groups.json'));
	void ignored.problem.then(() => report('ignored.json'));
	const savedAt = rememberLast((_second: number) => ({...conversations.read(), ignored: ignored.read()}));
	const monitor = new MonitorStore(cluster.replicas, 0).getSnapshot();
	return (all: readonly ChatMessage[]): readonly ChatMessage[] => {
		const client = store.getSnapshot();
		// The rules look at nothing else of a window.
		const input = {client, monitor, info: {client: ''}} as ScreenInput;
		const saved = savedAt(Math.floor(performance.now() / 1000));
		const ownNicks = nicksOf(client.profile!);
		const opened = {
			...initialUiState({...saved, nick: '', view: 'chat', theme: 'mono'}),
			ignored: saved.ignored,
			ownNicks,
		};
		const state = withReadElsewhere(withRenames(opened, input), input);
		const isEdited = ({lastEdit = 0, position}: ChatMessage) => lastEdit > position;
		// A window limits the rooms that others can open, so each conversation is judged as if it were the only
		// one.
		const groups = Map.groupBy(all, each => conversationOf(each, state));
		const ringing = new Set(
			[...groups.values()].flatMap(group => {
				const arrivals = {
					messages: group.filter(each => !isEdited(each)),
					edited: group.filter(
						each => isEdited(each) && isCountable(each, state, input) && mentionsUser(each, state),
					),
				};
				return ringingAmong(withUnread(state, arrivals, input), arrivals, input);
			}),
		);
		return all.filter(each => ringing.has(each));
	};
}
