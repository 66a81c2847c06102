import type {Slot} from '../../../consensus/index.ts';
import {requestFunctions} from './requests.ts';
import type {Denial, RequestResult, SessionlessRequest} from './types.ts';

/** The request key of each change, with the slot that applied it or the reason that it was denied. */
export type ChangeOutcomesState = ReadonlyArray<readonly [request: string, outcome: Slot | Denial]>;

/** Whether a request does more than open a session. */
const isChange = (request: SessionlessRequest): boolean =>
	request.type !== 'openSession' || request.opener?.intent === 'rename';

/**
 * The part of the replicated state that remembers the outcome of every change. None is ever forgotten,
 * because a replica that is cut off can hold a copy of the request for any length of time. That includes
 * denials, since a copy might succeed later.
 */
export class ChangeOutcomes {
	readonly #outcomes: Map<string, Slot | Denial>;

	constructor(from: ChangeOutcomesState) {
		this.#outcomes = new Map(from);
	}

	state(): ChangeOutcomesState {
		return [...this.#outcomes];
	}

	/** Records the outcome of a request, if it is a change. */
	add(request: SessionlessRequest, outcome: Slot | Denial): void {
		if (isChange(request)) this.#outcomes.set(requestFunctions.keyOf(request), outcome);
	}

	/** Returns the result of a change whose session has ended, or undefined if it has no outcome yet. */
	resultOf(request: SessionlessRequest): RequestResult | undefined {
		const {client, nonce} = request;
		const outcome = this.#outcomes.get(requestFunctions.keyOf(request));
		if (outcome === undefined) return undefined;
		return typeof outcome === 'number'
			? {status: 'opened', client, nonce, session: outcome, sequence: 0}
			: {status: 'denied', client, nonce, session: 0, sequence: 0, denial: outcome};
	}
}
