import type {ProtocolEvent} from './events.ts';
import type {Decision, JournalEntry, Message, OutgoingMessage, Output, Value} from './types.ts';
import type {ReplicaId, Slot} from './views.ts';

const emptyOutput = <Command>() => ({
	writes: [] as JournalEntry<Command>[],
	messages: [] as OutgoingMessage<Command>[],
	decisions: [] as Decision<Command>[],
	rejected: [] as Command[],
	fetchSnapshotFrom: null as ReplicaId | null,
	events: [] as ProtocolEvent[],
});

/** Accumulates the output of one step, and holds the wall-clock time that was passed in. */
export class OutputBuilder<Command> {
	/** The wall-clock time from the latest input that included one, in Unix milliseconds. */
	nowMs = 0;
	#output = emptyOutput<Command>();

	write(entry: JournalEntry<Command>) {
		this.#output.writes.push(entry);
	}

	send(to: ReplicaId, message: Message<Command>) {
		this.#output.messages.push({to, message});
	}

	/** Sends a message to all replicas, including this one. */
	broadcast(message: Message<Command>) {
		this.#output.messages.push({to: 'all', message});
	}

	/** Retransmits values or commands that may have been lost. */
	repeat(to: ReplicaId | 'all', message: Message<Command>) {
		this.#output.messages.push({to, message, isRepeat: true});
	}

	deliver(slot: Slot, value: Value<Command>) {
		this.#output.decisions.push({slot, value});
	}

	reject(command: Command) {
		this.#output.rejected.push(command);
	}

	fetchSnapshot(from: ReplicaId) {
		this.#output.fetchSnapshotFrom = from;
	}

	emit(event: ProtocolEvent) {
		this.#output.events.push(event);
	}

	/** Returns the accumulated output and resets the builder. */
	build(): Output<Command> {
		const output = this.#output;
		this.#output = emptyOutput();
		return output;
	}
}
