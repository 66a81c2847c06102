import type {ReplicaConnection} from './connection.ts';
import type {Session} from './session.ts';

/** The sessions that the current replica knows. It has a limited number of places for them. */
export class AttachedSessions {
	/** By client index, which counts the secrets that were sent on the connection. */
	readonly #sessions = new Map<number, Session>();
	#nextIndex = 0;
	/** Not used any more, which the replica does not know yet. */
	#detached: number[] = [];

	/** A new connection knows none. */
	clear(): void {
		for (const session of this.#sessions.values()) session.clientIndex = null;
		this.#sessions.clear();
		this.#nextIndex = 0;
		this.#detached = [];
	}

	get(clientIndex: number): Session | undefined {
		return this.#sessions.get(clientIndex);
	}

	/** Its place is free from the next update on. */
	detach(session: Session): void {
		if (session.clientIndex === null) return;
		this.#sessions.delete(session.clientIndex);
		this.#detached.push(session.clientIndex);
		session.clientIndex = null;
	}

	/** Tells the replica which sessions are not used any more, and attaches those of `sessions` that are not yet. */
	update(connection: ReplicaConnection, sessions: Iterable<Session>): void {
		if (this.#detached.length > 0) connection.emit('detachSessions', this.#detached);
		this.#detached = [];
		const waiting = Array.from(sessions).filter(({clientIndex}) => clientIndex === null);
		if (waiting.length === 0) return;
		for (const [credentials, group] of Map.groupBy(waiting, session => session.credentials)) {
			for (const session of group) {
				session.clientIndex = this.#nextIndex++;
				this.#sessions.set(session.clientIndex, session);
			}

			connection.attachSessions(
				group.map(({secret}) => secret),
				credentials,
			);
		}
	}
}
