/**
 * The rules of docs/irc.md and docs/security.md for the gateway of a closed chat. The model imports nothing,
 * and learns only what people did and which lines their clients received.
 */

/**
 * The owner runs the gateway with the secret. cat has only an invitation's password, and eve has made hers
 * up.
 */
export const people = ['owner', 'ann', 'bob', 'cat', 'eve'] as const;
/** Each device has a key, which is its password, and an IRC client. */
export const devices = [
	'ann@laptop',
	'bob@laptop',
	'owner@laptop',
	'ann@phone',
	'owner@phone',
	'cat@laptop',
	'eve@laptop',
] as const;
export const rooms = ['#main', '#ops'] as const;
export type PersonName = (typeof people)[number];
export type DeviceName = (typeof devices)[number];
export type RoomName = (typeof rooms)[number];
/** Overlapping groups, as their people. Whoever else writes to one of them makes a larger group. */
export const groups = ['ann+bob', 'ann+owner', 'ann+bob+owner', 'ann+bob+cat'] as const;
/** A room, a person, or several people joined by `+`. */
export type Addressee = RoomName | PersonName | `${string}+${string}`;

export const personOfDevice = (device: DeviceName) => device.split('@')[0] as PersonName;
export const isRoom = (to: string): to is RoomName => to.startsWith('#');

export const peopleIn = (to: Addressee) => (isRoom(to) ? [] : (to.split('+') as PersonName[]));

/** The scope of a notice of doubt: a room, or all private messages. */
type Stream = RoomName | 'private';
const streamOf = (to: string): Stream => (isRoom(to) ? to : 'private');

export type Message = {
	readonly position: number;
	readonly text: string;
	readonly from: PersonName;
	/** How often the author had been revoked. Only the holder of the secret can return, as a new person. */
	readonly revocations: number;
	readonly to: Addressee;
	/** The device whose client showed the message as it was typed, and so expects no copy. */
	readonly typedAt: DeviceName | undefined;
};

/**
 * Returns a conversation as a device calls it: the room, or the other people, or else the device's own
 * person.
 */
function conversationOf(to: Addressee, device: DeviceName, from: PersonName): Addressee {
	if (isRoom(to)) return to;
	const own = personOfDevice(device);
	const others = people.filter(each => each !== own && [from, ...peopleIn(to)].includes(each));
	return (others.toSorted().join('+') || own) as Addressee;
}

/** Replaces the nicks in a query's name with their people. */
const withoutRenames = (query: string): string => query.replace(/\d/g, '');

/** The messages and notices that one device has received, over all of its connections. */
class Inbox {
	readonly shown = new Set<Message>();
	/** The messages that a notice has said may not have arrived. */
	readonly doubted = new Set<Message>();
	/** How many more repetitions a notice has announced. */
	readonly repetitions = new Map<Stream, number>();
}

/** Throws unless a rule holds. */
export function check(
	rule: 'login' | 'privacy' | 'delivery',
	holds: boolean,
	violation: string,
): asserts holds {
	if (!holds) throw new Error(`${rule}: ${violation}`);
}

export class GatewayModel {
	readonly messages: Message[] = [];
	/** The nicks that each person owns, the current one last. Each begins with the person's name. */
	readonly nicks: Record<PersonName, string[]> = {
		owner: ['owner'],
		ann: ['ann'],
		bob: ['bob'],
		cat: [],
		eve: [],
	};
	readonly revocations = new Map<PersonName, number>();
	readonly unlinked = new Set<DeviceName>();
	/** For each device without access, the length of the chat when it lost it. */
	readonly #lostAt = new Map<DeviceName, number>([['eve@laptop', 0]]);
	readonly #inboxes = new Map(devices.map(device => [device, new Inbox()]));

	/** Returns a person's current nick, or else the one that they would ask for. */
	nickOf(person: PersonName): string {
		return this.nicks[person].at(-1) ?? person;
	}

	/** Returns the name under which an IRC client addresses a room or people. */
	targetOf(to: Addressee): string {
		return isRoom(to)
			? to
			: peopleIn(to)
					.map(person => this.nickOf(person))
					.join('+');
	}

	hasAccess(device: DeviceName): boolean {
		return !this.#lostAt.has(device);
	}

	/** Checks the outcome of a login. The first one with an invitation's password claims the invited nick. */
	onLogin(device: DeviceName, nick: string, isWelcomed: boolean): void {
		const person = personOfDevice(device);
		const hasRight = this.hasAccess(device) && [person, ...this.nicks[person]].includes(nick);
		check(
			'login',
			isWelcomed === hasRight,
			`${device} was ${isWelcomed ? 'welcomed' : 'refused'} as ${nick}`,
		);
		if (isWelcomed && this.nicks[person].length === 0) this.nicks[person].push(nick);
	}

	unlink(device: DeviceName): void {
		this.unlinked.add(device);
		this.#lockOut(device);
	}

	revoke(person: PersonName): void {
		this.revocations.set(person, (this.revocations.get(person) ?? 0) + 1);
		this.nicks[person] = [];
		for (const device of devices) if (personOfDevice(device) === person) this.#lockOut(device);
	}

	#lockOut(device: DeviceName): void {
		if (this.hasAccess(device)) this.#lostAt.set(device, this.messages.length);
	}

	/** Adds a message, unless one of its recipients has no nick. Returns the text to send. */
	write(from: PersonName, to: Addressee, typedAt?: DeviceName): string {
		if (peopleIn(to).some(person => this.nicks[person].length === 0)) return 'text-0';
		const position = this.messages.length + 1;
		const revocations = this.revocations.get(from) ?? 0;
		const message = {position, text: `text-${position}`, from, revocations, to, typedAt};
		this.messages.push(message);
		if (typedAt) this.#inboxes.get(typedAt)!.shown.add(message);
		return message.text;
	}

	/** Checks that a device may read the text in a line, if there is one. Returns its message. */
	checkPrivacy(device: DeviceName, line: string): Message | undefined {
		const [text] = /text-\d+/.exec(line) ?? [];
		if (text === undefined || /:not sent: .*: text-0$/.test(line)) return undefined;
		const message = this.#visibleTo(device).find(each => each.text === text);
		check('privacy', message !== undefined, `${device} received ${line}`);
		return message;
	}

	/** Checks a line that a device's client has received without asking for it. */
	onLine(device: DeviceName, line: string): void {
		const message = this.checkPrivacy(device, line);
		const {doubted, repetitions, shown} = this.#inboxes.get(device)!;
		const [, from = '', to = '', text = ''] = /:(\S+) (?:PRIVMSG|NOTICE) (\S+) :(.*)/.exec(line) ?? [];
		const stream = streamOf(to);
		const count = Number.parseInt(text, 10);
		if (text.includes('may be repeated')) repetitions.set(stream, count);
		if (/may not have arrived.*msgid=/.test(text)) {
			const after = Number(/msgid=(\d+)/.exec(text)![1]);
			const later = this.#owedTo(device, stream).filter(({position}) => position > after);
			for (const each of later.slice(0, count)) doubted.add(each);
		}

		if (message === undefined) return;
		const own = personOfDevice(device);
		const name = conversationOf(message.to, device, message.from);
		const isIncoming = !isRoom(name) && message.from !== own;
		const expected = isIncoming
			? [name, own, name.includes('+') ? `<${message.from}> ` : '']
			: [message.from, name, ''];
		const found = [from.split('!')[0]!, to, text.replace(message.text, '')].map(withoutRenames);
		const isAddressed = `${found}` === `${expected}`;
		check(
			'delivery',
			isAddressed,
			`${device} received ${line}, which ${message.from} wrote to ${message.to}`,
		);
		if (shown.has(message)) {
			repetitions.set(stream, (repetitions.get(stream) ?? 0) - 1);
			check('delivery', repetitions.get(stream)! >= 0, `${device} received ${text} again, without a notice`);
		}

		const conversation = this.history(device, name);
		const skipped = this.missing(device, stream).find(
			each => each.position < message.position && conversation.includes(each),
		);
		check('delivery', skipped === undefined, `${device} received ${text} before ${skipped?.text}`);
		shown.add(message);
	}

	/** Returns the messages that a device has neither received nor been told about. */
	missing(device: DeviceName, stream: Stream): readonly Message[] {
		const {doubted, shown} = this.#inboxes.get(device)!;
		return this.#owedTo(device, stream).filter(message => !shown.has(message) && !doubted.has(message));
	}

	/** Returns the messages of a room, or of the conversation between a device's person and others. */
	history(device: DeviceName, target: Addressee): readonly Message[] {
		return this.#visibleTo(device).filter(({from, to}) => conversationOf(to, device, from) === target);
	}

	#owedTo(device: DeviceName, stream: Stream): readonly Message[] {
		return this.#visibleTo(device).filter(({to, typedAt}) => streamOf(to) === stream && typedAt !== device);
	}

	#visibleTo(device: DeviceName): readonly Message[] {
		const person = personOfDevice(device);
		return this.messages
			.slice(0, this.#lostAt.get(device))
			.filter(({from, to}) => isRoom(to) || [from, ...peopleIn(to)].includes(person));
	}
}
