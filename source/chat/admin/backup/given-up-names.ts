import {withRegularFile} from '../../../common/files/regular-file.ts';
import {logStart} from '../../../replication/index.ts';
import type {LogLine} from '../../model/state/log-lines.ts';
import type {NameTableState} from '../../model/state/name-table.ts';
import {ReplicatedState, type StateSnapshot} from '../../model/state/replicated-state.ts';
import {foldName} from '../../model/state/rooms.ts';
import {linesOf, readSlots} from '../../storage/log/log-file.ts';

/**
 * Replays a chat.jsonl to find `NameTableState.givenUp`, which the state lines of 5e70627a lack. Resolves
 * with undefined if there are too many names.
 */
export async function findGivenUp(path: string, {end}: StateSnapshot, sessions: number) {
	const chat = new ReplicatedState({sessions});
	const known = () => chat.state().members.names.givenUp;
	const complete = (line: LogLine): LogLine => {
		if (!('state' in line)) return line;
		const {members} = line.state;
		const givenUp = members.names.givenUp ?? known()?.concat(traced(members.names));
		const names = {...members.names, ...(givenUp && {givenUp})};
		return {...line, state: {...line.state, members: {...members, names}}};
	};
	await withRegularFile(path, 'read', async file => {
		for await (const slots of readSlots(path, file, logStart, end, new Map()))
			for (const slot of slots) chat.replay(linesOf(path, slot).map(complete), slot.end);
	});
	return known();
}

/** Returns the names that may have been given up in lines which an earlier restore has dropped. */
const traced = ({retired, formerOwners = [], droppedContacts = []}: NameTableState): readonly string[] => [
	...retired.flatMap(({key, nick}) => [key, foldName(nick)]),
	...formerOwners.map(([spelling]) => spelling),
	...droppedContacts.map(([, name]) => name),
];
