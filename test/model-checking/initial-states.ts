import type {Transitions} from './cluster-state.ts';
import {Path} from './path.ts';
import type {Scope} from './scopes.ts';

/** The fixed path prefix that leads to a scope's initial state. */
export class InitialState extends Path {
	constructor(transitions: Transitions, initialState: Scope['initialState']) {
		super(transitions);
		if (initialState === 'nothing')
			for (const {owner} of this.state.nodeStates) this.takeStep(owner, {type: 'start'});
		else if (initialState === 'leader') this.startLeader();
		else this.establishLeader();
		if (this.broken === undefined && initialState === 'vote') this.#leaveVote();
	}

	#leaveVote() {
		this.takeStep(0, {type: 'submit', request: this.transitions.requestOf('ada')});
		this.takeStep(0, {type: 'crash', isKept: false});
		const accept = this.state.packets.find(packet => this.transitions.space.packets[packet]!.to === 2);
		if (accept !== undefined) this.receive(accept);
		if (this.state.nodeStates[2]!.isWriting) this.takeStep(2, {type: 'write'});
		this.state = {...this.state, packets: []};
		this.takeStep(0, {type: 'start'});
		this.takeStep(1, {type: 'suspect'});
		this.runUntilIdle([0, 1]);
		this.state = {...this.state, packets: []};
	}
}
