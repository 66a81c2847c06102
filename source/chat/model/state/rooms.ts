import type {ChatMessage, Destination, Target} from './types.ts';

/** The default room, for messages that name no room. */
export const mainRoom = '#main';
/** The pseudo-room that selects private messages in a filter. */
export const privately = '@';
/**
 * The room for load-test messages, of which there may be millions. Subscribers receive them only on request.
 */
export const loadRoom = '#load';
/** The name after an `@` that addresses a whole room, folded by `foldCase`. Nobody can claim it as a nick. */
export const everybody = 'all';

/** Folds the name of a room or a person to lowercase NFKC, so that it has one spelling. */
export const foldName = (name: string): string =>
	usualName.test(name) ? name : name.normalize('NFKC').toLowerCase();
const usualName = /^[#@a-z\d_-]*$/;

/** Returns a message's room, or `@` and the recipient's nick for a private message. */
export const roomOf = ({target}: {readonly target?: Target}): string => target?.room ?? mainRoom;

/** Marks a message as a topic, a notice, a reply or an amendment. */
export type MessageKind = Pick<Target, 'isTopic' | 'isNotice' | 'reference'>;

/** Returns the target for a message to a room such as `#ops` or `#main`, or to a user such as `@bob`. */
export function targetOf(room: string, kind?: MessageKind): Destination | undefined {
	return room === mainRoom ? kind : {room, ...kind};
}

export const isLoad = ({target}: {readonly target?: Destination | Target | undefined}): boolean =>
	target?.room === loadRoom;

export const isPrivate = ({target}: {readonly target?: Target}): boolean => target?.readers !== undefined;

/** A room that has at least one message. */
export type Room = {
	readonly name: string;
	/** The room's topic, or '' if it has none. */
	readonly topic: string;
	/** The nick that set the topic, or ''. `topicAt` is when, in Unix milliseconds, or 0. */
	readonly topicBy: string;
	readonly topicAt: number;
	/** The position of the message that set the topic. Not sent to clients. */
	readonly position?: number;
};

/**
 * Maximum number of rooms. Beyond it, the least recently used room (never #main) is evicted with its topic.
 */
const maxRooms = 500;

/** The part of the replicated state that tracks rooms and their topics. */
export class Rooms {
	/** The rooms by name, ordered by latest message, oldest first. */
	readonly #rooms: Map<string, Room>;
	/** The room of the most recent message, if known. */
	#latest: string | undefined;

	constructor(from: readonly Room[] = []) {
		this.#rooms = new Map(from.map(room => [room.name, room]));
	}

	/** Incremented whenever the set of rooms or a topic changes. Not replicated. */
	version = 0;

	/** Applies a message that has a target. */
	apply(message: ChatMessage): void {
		if (isPrivate(message)) return;
		const name = roomOf(message);
		const isTopic = message.target?.isTopic === true;
		if (name === this.#latest && !isTopic) return;
		this.#latest = name;
		const known = this.#rooms.get(name);
		this.#rooms.delete(name);
		this.#rooms.set(
			name,
			isTopic
				? {
						name,
						topic: message.text.trim(),
						topicBy: message.nick,
						topicAt: message.at,
						position: message.position,
					}
				: (known ?? {name, topic: '', topicBy: '', topicAt: 0}),
		);
		if (this.#rooms.size > maxRooms) {
			const [oldest, next] = this.#rooms.keys();
			this.#rooms.delete(oldest === mainRoom ? next! : oldest!);
		}

		if (isTopic || known === undefined) this.version++;
	}

	/** Clears the topic that the message at `position` set, if any. */
	redact(position: number): void {
		const room = this.state().find(each => each.position === position);
		if (!room) return;
		this.#rooms.set(room.name, {...room, topic: ''});
		this.version++;
	}

	state(): Room[] {
		return [...this.#rooms.values()];
	}
}
