import {InvariantViolation} from '../invariant-checker.ts';

/** Returns a command without its padding. */
export const titleOf = (command: string): string => command.replace(/\.+$/, '');

/** Checks the history of an application whose state is a list, to which every command appends itself. */
export class History {
	/** The list that every node must have a prefix of. */
	readonly commands: string[] = [];
	/** The length up to which the list has been acknowledged or read. */
	observedLength = 0;
	readonly #submitted = new Set<string>();

	onSubmitted(command: string): void {
		this.#submitted.add(command);
	}

	/** A node has this command at this index, by `apply` or by `restore`. */
	onStored(machine: number, index: number, command: string): void {
		const known = this.commands[index];
		if (known === command) return;
		const found = `n${machine} has "${titleOf(command)}" at ${index}`;
		if (known !== undefined)
			throw new InvariantViolation('agreement', `${found}, another "${titleOf(known)}"`);
		if (!this.#submitted.delete(command))
			throw new InvariantViolation('exactly once', `${found}, which is a duplicate`);
		this.commands.push(command);
	}

	/** `observedBefore`: `observedLength` at the time of the submission. */
	onAcknowledged(command: string, index: unknown, observedBefore: number): void {
		if (typeof index !== 'number' || this.commands[index] !== command)
			throw new InvariantViolation(
				'acknowledged commands are in the log',
				`"${titleOf(command)}" is not at ${index}`,
			);
		this.onRead(index + 1, observedBefore + 1);
	}

	onRead(length: number, observedBefore: number): void {
		if (length < observedBefore)
			throw new InvariantViolation('real-time order', `saw ${length} commands after ${observedBefore}`);
		this.observedLength = Math.max(this.observedLength, length);
	}
}
