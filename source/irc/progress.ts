/**
 * The states of a `Progress`. The first three belong to the device's current connection.
 *
 * - `live`: new messages are sent as they arrive.
 * - `paused`: new messages wait, because a replay is under way, or the client is slow or has left the room.
 * - `stalled`: like `paused`, but a ping is overdue, so the connection is presumed lost if it ends now.
 * - `closed`: the connection has ended. Its unconfirmed messages have probably arrived, and are not resent.
 * - `lost`: the connection has broken. Its unconfirmed messages have probably not arrived, and are resent.
 */
export const progressStates = ['live', 'paused', 'stalled', 'closed', 'lost'] as const;
type ProgressState = (typeof progressStates)[number];

/**
 * How far one room, or the private messages, have been delivered to a device. Messages in (`confirmed`,
 * `sent`] may or may not have arrived. The parameter `end` is always the position of the gateway's latest
 * message. The design follows `tracker.Progress` in etcd's Raft library.
 */
export class Progress {
	#state: ProgressState;
	#confirmed: number;
	#sent: number;

	constructor(state: ProgressState, confirmed: number, sent = confirmed) {
		this.#state = state;
		this.#confirmed = confirmed;
		this.#sent = sent;
	}

	get state(): ProgressState {
		return this.#state;
	}

	/** The position up to which the device has acknowledged every message, or a notice about it. */
	get confirmed(): number {
		return this.#confirmed;
	}

	/** The position up to which messages have been sent, apart from live ones; see `sentThrough`. */
	get sent(): number {
		return this.#sent;
	}

	/**
	 * Whether the current connection has taken over. A replay does so only with its first message, so that
	 * cancelling it earlier does not lose the notice about the unconfirmed ones.
	 */
	get isActive(): boolean {
		return this.#state !== 'closed' && this.#state !== 'lost';
	}

	/** The position after which a replay starts. */
	get resumeAfter(): number {
		return this.#state === 'lost' ? this.#confirmed : this.#sent;
	}

	/** Returns the position up to which messages have been sent, including live ones. */
	sentThrough(end: number): number {
		return this.#state === 'live' ? Math.max(this.#sent, end) : this.#sent;
	}

	confirm(position: number): void {
		this.#confirmed = Math.max(this.#confirmed, position);
		this.#sent = Math.max(this.#sent, position);
	}

	becomeLive(): void {
		this.#state = 'live';
	}

	becomePaused(sent: number): void {
		this.#become('paused', sent);
	}

	becomeStalled(sent: number): void {
		this.#become('stalled', sent);
	}

	/** Records that the client has left the room. */
	onParted(end: number): void {
		if (this.#state === 'live') this.becomePaused(end);
	}

	/** Records that the connection has ended in an orderly way, or with the gateway's process. */
	onClosed(end: number): void {
		if (this.#state === 'stalled') this.onLost(end);
		else if (this.isActive) this.#become('closed', this.sentThrough(end));
	}

	/** Records that the connection has broken. */
	onLost(end: number): void {
		this.#become('lost', this.sentThrough(end));
	}

	/**
	 * Has the messages after the position `common` resent, because a restored chat may have other ones there.
	 */
	limitTo(common: number, end: number): void {
		if (this.#sent <= common) return;
		this.#confirmed = Math.min(this.#confirmed, common);
		this.#become('lost', Math.min(this.#sent, end));
	}

	clone(): Progress {
		return new Progress(this.#state, this.#confirmed, this.#sent);
	}

	#become(state: ProgressState, sent: number): void {
		this.#state = state;
		this.#sent = Math.max(this.#confirmed, sent);
	}
}
