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

/** Collects what one step wants done, and holds the time of day that the step was given. */
export class OutputBuilder<Command> {
	/** Unix milliseconds, from the latest input that has a time. */
	nowMs = 0;
	#output = emptyOutput<Command>();

	write(entry: JournalEntry<Command>) {
		this.#output.writes.push(entry);
	}

	send(to: ReplicaId, message: Message<Command>) {
		this.#output.messages.push({to, message});
	}

	/** Sends to all replicas, this one included. */
	broadcast(message: Message<Command>) {
		this.#output.messages.push({to: 'all', message});
	}

	/** Sends values or commands again, because they may have been lost. */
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

	/** Returns what was collected, and starts anew. */
	build(): Output<Command> {
		const output = this.#output;
		this.#output = emptyOutput();
		return output;
	}
}
