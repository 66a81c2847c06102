import {type ClusterState, type Transition, Transitions} from './cluster-state.ts';
import {InitialState} from './initial-states.ts';
import type {Scope} from './scopes.ts';

export type ModelCheckReport = {
	/**
	 * The number of distinct cluster states. `machines` is the number of distinct replica states within them.
	 */
	readonly states: number;
	readonly machines: number;
	/** The search depth: every state fewer than this many transitions from the initial state was visited. */
	readonly depth: number;
	/** Types of all messages that were received. */
	readonly messages: readonly string[];
	/** True if all states within the bounds were visited. */
	readonly isComplete: boolean;
	/** The violated invariant, and the shortest script that reproduces it; null if there is none. */
	readonly violation: {readonly theorem: string; readonly script: string} | null;
};

/**
 * Searches the state space breadth first, so that the first violation found has a shortest path. Stops after
 * `states` distinct states.
 */
export function checkModel(
	scope: Scope,
	states: number,
	onProgress?: (states: number) => void,
): ModelCheckReport {
	return new ModelChecker(scope, states, onProgress).run();
}

export class ModelChecker {
	readonly #transitions: Transitions;
	readonly #initialState: Scope['initialState'];
	readonly #maxStates: number;
	readonly #onProgress: ((states: number) => void) | undefined;
	readonly #visited = new Set<string>();
	/** All states in the order of discovery, each with its predecessor and the transition that led to it. */
	readonly #states: string[] = [];
	readonly #origins: Int32Array;
	readonly #transitionNumbers: Int32Array;
	readonly #knownTransitions: Transition[] = [];
	readonly #transitionsByText = new Map<string, number>();
	#violation: ModelCheckReport['violation'] = null;

	constructor(scope: Scope, maxStates: number, onProgress?: (states: number) => void) {
		this.#maxStates = maxStates;
		this.#onProgress = onProgress;
		this.#origins = new Int32Array(maxStates);
		this.#transitionNumbers = new Int32Array(maxStates);
		this.#transitions = new Transitions(scope);
		this.#initialState = scope.initialState;
	}

	run(): ModelCheckReport {
		let depth = 0;
		let end = 0;
		let at = 0;
		const {broken, state} = new InitialState(this.#transitions, this.#initialState);
		if (broken === undefined) this.#add(state, 0, {owner: 0, steps: [], costs: []});
		else this.#violation = {theorem: broken, script: this.#scriptTo(0)};
		for (; at < this.#states.length && !this.#isDone; at++) {
			if (at === end) {
				end = this.#states.length;
				depth++;
			}

			this.#expand(at);
		}

		return {
			states: this.#states.length,
			machines: this.#transitions.space.nodeStates.length,
			depth,
			messages: this.#receivedMessageTypes,
			isComplete: !this.#isDone,
			violation: this.#violation,
		};
	}

	get #receivedMessageTypes(): string[] {
		const received = this.#transitions.space.steps.flatMap(step =>
			step.type === 'receive' ? step.messages : [],
		);
		return [...new Set(received.map(({type}) => type))].sort();
	}

	/** See `StateSpace.recheck`. */
	recheck(): number {
		return this.#transitions.space.recheck();
	}

	get #isDone(): boolean {
		return this.#violation !== null || this.#states.length >= this.#maxStates;
	}

	#expand(at: number) {
		const state = this.#decode(this.#states[at]!);
		for (const [transition, result] of this.#transitions.transitionsFrom(state)) {
			const broken = result.broken ?? this.#transitions.findViolation(state, transition.owner, result);
			if (broken !== undefined) {
				this.#violation = {theorem: broken, script: this.#scriptTo(at, transition)};
				return;
			}

			const next = this.#transitions.nextState(state, transition, result);
			if (next) this.#add(next, at, transition);
			if (this.#isDone) return;
		}
	}

	#add(state: ClusterState, origin: number, transition: Transition) {
		const {nodeStates, packets, remaining} = state;
		const text = `${nodeStates.map(({number}) => number).join(' ')}|${remaining.join(' ')}|${packets.join(' ')}`;
		if (this.#visited.has(text)) return;
		this.#visited.add(text);
		this.#origins[this.#states.length] = origin;
		this.#transitionNumbers[this.#states.length] = this.#numberOf(transition);
		if (this.#states.push(text) % 50_000 === 0) this.#onProgress?.(this.#states.length);
	}

	#decode(text: string): ClusterState {
		const [nodeStates, remaining, packets] = text.split('|') as [string, string, string];
		return {
			nodeStates: nodeStates.split(' ').map(number => this.#transitions.space.nodeStates[Number(number)]!),
			remaining: remaining.split(' ').map(Number),
			packets: packets === '' ? [] : packets.split(' ').map(Number),
		};
	}

	#numberOf(transition: Transition): number {
		const {owner, steps, costs} = transition;
		const isDuplicate = costs.includes('duplicates');
		const text = `${owner} ${steps.join(' ')} ${isDuplicate}`;
		const known = this.#transitionsByText.get(text) ?? this.#knownTransitions.push(transition) - 1;
		this.#transitionsByText.set(text, known);
		return known;
	}

	/** Replays the path from the initial state, and returns it as a script. */
	#scriptTo(at: number, ...last: readonly Transition[]): string {
		const transitions: Transition[] = [];
		for (let now = at; now > 0; now = this.#origins[now]!)
			transitions.push(this.#knownTransitions[this.#transitionNumbers[now]!]!);
		const path = new InitialState(this.#transitions, this.#initialState);
		path.script.push('');
		for (const transition of [...transitions.reverse(), ...last]) path.takeTransition(transition);
		return [path.header, ...path.script, `# ${path.broken}`].join('\n');
	}
}
