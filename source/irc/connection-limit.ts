import type {Delivery, Speaker} from './delivery.ts';
import type {IrcConnection} from './irc-connection.ts';

const maxPerPerson = 20;

/** A logged-in connection, or one that is about to be. */
type Login = {readonly connection: IrcConnection; readonly speaker: Speaker};

/**
 * Enforces the limit on a person's connections, and returns false if `arriving` has to wait.
 *
 * At the limit, the key with the most connections loses its oldest, so that a stolen device cannot displace
 * the person's other devices. While one of a key's connections is writing, that key gains none and loses
 * none: a script must learn the results of its lines, and must not displace a client that is in use.
 */
export function makeRoomFor(arriving: Login, deliveries: ReadonlyMap<IrcConnection, Delivery>): boolean {
	const logins = Array.from(deliveries, ([connection, {speaker}]) => ({connection, speaker}));
	const own = logins.filter(({speaker}) => speaker.person === arriving.speaker.person);
	if (own.length < maxPerPerson) return true;
	const byKey = Map.groupBy([...own, arriving], ({speaker}) => speaker.device);
	const isWriting = (login: Login) => login !== arriving && login.connection.isWriting;
	if (byKey.get(arriving.speaker.device)!.some(isWriting)) return false;
	const most = [...byKey.values()].reduce((one, other) => (other.length > one.length ? other : one));
	if (!most.some(isWriting)) most[0]!.connection.refuse('you have too many connections');
	return true;
}
