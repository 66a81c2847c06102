import type {ReplicaConnection} from './connection.ts';
import type {Session} from './session.ts';

/** Tracks the sessions attached to the current connection. The replica limits how many there can be. */
export class AttachedSessions {
	/** The attached sessions by session index, which is the order in which their secrets were sent. */
	readonly #sessions = new Map<number, Session>();
	#nextIndex = 0;
	/** Client indexes that were detached locally but not yet reported to the replica. */
	#detached: number[] = [];

	/** Forgets all attachments. Call it for each new connection. */
	clear(): void {
		for (const session of this.#sessions.values()) session.sessionIndex = null;
		this.#sessions.clear();
		this.#nextIndex = 0;
		this.#detached = [];
	}

	get(sessionIndex: number): Session | undefined {
		return this.#sessions.get(sessionIndex);
	}

	/** Detaches a session. The replica frees its session index at the next `update`. */
	detach(session: Session): void {
		if (session.sessionIndex === null) return;
		this.#sessions.delete(session.sessionIndex);
		this.#detached.push(session.sessionIndex);
		session.sessionIndex = null;
	}

	/** Reports detached sessions to the replica, and attaches any of `sessions` that are not attached yet. */
	update(connection: ReplicaConnection, sessions: Iterable<Session>): void {
		if (this.#detached.length > 0) connection.emit('detachSessions', this.#detached);
		this.#detached = [];
		const waiting = Array.from(sessions).filter(({sessionIndex}) => sessionIndex === null);
		if (waiting.length === 0) return;
		for (const [credentials, group] of Map.groupBy(waiting, session => session.credentials)) {
			for (const session of group) {
				session.sessionIndex = this.#nextIndex++;
				this.#sessions.set(session.sessionIndex, session);
			}

			connection.attachSessions(
				group.map(({secret}) => secret),
				credentials,
			);
		}
	}
}
