import {InvariantViolation} from '../checkers/invariant-checker.ts';

/** Returns a command without its padding. */
export const titleOf = (command: string): string => command.split(':', 1)[0]!;

/** Checks the history of an application whose state is the list of all applied commands. */
export class History {
	/** The agreed list of commands. Every node must hold a prefix of it. */
	readonly commands: string[] = [];
	/** The length up to which the list has been acknowledged or read. */
	observedLength = 0;
	/** The length of the list when the version was raised to 2; undefined until then. */
	upgradedAt: number | undefined;
	readonly #submitted = new Set<string>();
	readonly #notApplied = new Set<string>();

	onSubmitted(command: string): void {
		this.#submitted.add(command);
	}

	/** Records that a node holds this command at this index, through either `apply` or `restore`. */
	onStored(machine: number, index: number, command: string): void {
		const known = this.commands[index];
		if (known === command) return;
		const found = `n${machine} has "${titleOf(command)}" at ${index}`;
		if (known !== undefined)
			throw new InvariantViolation('agreement', `${found}, another "${titleOf(known)}"`);
		if (!this.#submitted.delete(command))
			throw new InvariantViolation('exactly once', `${found}, which is a duplicate`);
		this.commands.push(command);
		this.#checkNotApplied(command);
	}

	/** Records that a node has called `upgrade` on a list of this length. */
	onUpgraded(machine: number, length: number): void {
		this.upgradedAt ??= this.commands.length;
		if (length !== this.upgradedAt)
			throw new InvariantViolation(
				'all nodes upgrade at the same point',
				`n${machine} upgrades after ${length} commands, not ${this.upgradedAt}`,
			);
	}

	/** Checks the version that `apply` gets for the command at this index, and that of the node's state. */
	onVersion(machine: number, index: number, version: number, stateVersion: number): void {
		const expected = index < (this.upgradedAt ?? Number.POSITIVE_INFINITY) ? 1 : 2;
		if (version !== expected || stateVersion !== expected)
			throw new InvariantViolation(
				'a command has the version of its slot',
				`n${machine} applies command ${index} with version ${version} to a state of version ${stateVersion}`,
			);
	}

	/** Records that the only call with this command has failed with the outcome `not applied`. */
	onNotApplied(command: string): void {
		this.#notApplied.add(command);
		this.#checkNotApplied(command);
	}

	/**
	 * Checks an acknowledgement. `observedBefore` is the value of `observedLength` when the command was
	 * submitted.
	 */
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

	#checkNotApplied(command: string): void {
		if (!this.#notApplied.has(command) || !this.commands.includes(command)) return;
		throw new InvariantViolation(
			'a request reported as not applied is never applied',
			`"${titleOf(command)}" is at ${this.commands.indexOf(command)}`,
		);
	}
}
