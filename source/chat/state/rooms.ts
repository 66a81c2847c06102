import type {ChatMessage, Destination, Target} from './types.ts';

/** Where messages without a target are. */
export const mainRoom = '#main';
/** Stands for private messages among the rooms. */
export const privately = '@';
/** Messages of load tests, which may be millions, are here. Subscribers get them only if they ask for them. */
export const loadRoom = '#load';

/** A room is written with small letters, so that it has one name. */
export const toRoomName = (name: string): string =>
	usualName.test(name) ? name : name.normalize('NFKC').toLowerCase();
const usualName = /^[#@a-z\d_-]*$/;

/** Where a message was said: a room, or `@` and the name to which it was sent. */
export const roomOf = ({target}: {readonly target?: Target}): string => target?.room ?? mainRoom;

/** Marks a message as a topic, a notice, a reply or an amendment. */
export type MessageKind = Pick<Target, 'isTopic' | 'isNotice' | 'reference'>;

/** The target of a message to `#ops`, `@bob` or `#main`. */
export function targetOf(room: string, kind?: MessageKind): Destination | undefined {
	return room === mainRoom ? kind : {room, ...kind};
}

export const isLoad = ({target}: {readonly target?: Destination | Target | undefined}): boolean =>
	target?.room === loadRoom;

export const isPrivate = ({target}: {readonly target?: Target}): boolean => target?.readers !== undefined;

/** Where an answer belongs: in the same room, or with the author of a private message. */
export const replyTo = (message: ChatMessage): Destination | undefined =>
	targetOf(isPrivate(message) ? `@${message.nick}` : roomOf(message));

/** A room in which somebody has written. */
export type Room = {
	readonly name: string;
	/** Empty if there is none. */
	readonly topic: string;
	/** Who has set the topic, and when in Unix milliseconds; empty and 0 if nobody has. */
	readonly topicBy: string;
	readonly topicAt: number;
	/** Position of the message that has set it. Clients do not know it. */
	readonly position?: number;
};

/** With one more, the room in which nobody has written for the longest time is forgotten, with its topic; not #main. */
const maxRooms = 500;

/** Part of the replicated state: the rooms and their topics. */
export class Rooms {
	/** Where somebody has written last comes last. */
	readonly #rooms: Map<string, Room>;
	/** The last one, if it is known. */
	#latest: string | undefined;

	constructor(from: readonly Room[] = []) {
		this.#rooms = new Map(from.map(room => [room.name, room]));
	}

	/** Grows when the rooms or their topics have changed. Not replicated. */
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

	/** The message with this position has lost its text. */
	redact(position: number): void {
		const room = this.state().find(each => each.position === position);
		if (!room) return;
		this.#rooms.set(room.name, {...room, topic: ''});
		this.version++;
	}

	/** For a snapshot, and for clients. */
	state(): Room[] {
		return [...this.#rooms.values()];
	}
}
