import type {JoinChannel, JoinResponse} from '../../../source/node/joining/join.ts';
import {parseAddress} from '../../../source/node/options.ts';
import type {SimulatedProcess} from '../../../source/simulation/simulated-process.ts';

type Listener = {readonly process: SimulatedProcess; answer(body: string): Promise<JoinResponse>};

/**
 * Carries join requests over the simulated links. As with HTTP, a request may arrive after it has timed out.
 */
export class JoinNetwork {
	readonly #listeners = new Map<string, Listener>();
	/** One function per join request sent so far, which delivers that request again. */
	readonly recorded: Array<() => void> = [];
	/**
	 * Called with the sender of each join request. If it returns false, the request is recorded but not
	 * delivered.
	 */
	onJoin: (sender: string) => boolean = () => true;

	channelOf(process: SimulatedProcess): JoinChannel {
		const {host} = process.environment.network;
		return {
			listen: async answer => void this.#listeners.set(host, {process, answer}),
			post: (address, body, timeoutMs) => this.#post(process, parseAddress(address).host, body, timeoutMs),
		};
	}

	#post(process: SimulatedProcess, to: string, body: string, timeoutMs: number): Promise<JoinResponse> {
		const {clock, network} = process.environment;
		const {links} = network.network;
		const {promise, resolve, reject} = Promise.withResolvers<JoinResponse>();
		const reply = (settle: () => void) => links.transmit(to, network.host, 0, () => process.dispatch(settle));
		clock.schedule(() => reject(new Error('no answer')), timeoutMs);
		const deliver = () => {
			const listener = this.#listeners.get(to);
			if (!listener?.process.isAlive) reply(() => reject(new Error('connection refused')));
			else
				listener.process.dispatch(async () => {
					const response = await listener.answer(body);
					reply(() => resolve(response));
				});
		};
		const send = () => links.transmit(network.host, to, body.length, deliver);
		const isJoin = 'join' in JSON.parse(body);
		if (isJoin) this.recorded.push(send);
		if (!isJoin || this.onJoin(network.host)) send();
		return promise;
	}
}
