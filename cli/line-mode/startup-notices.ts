import type {ConnectionStatus} from '../../source/chat/client/store/client-store.ts';
import {connectionTextFor} from '../../source/screen/cluster-view.ts';
import {adviseWhenOffline} from '../cluster/advice.ts';
import type {Context} from '../cluster/context.ts';
import {log} from '../output.ts';

/**
 * Explains to a person at a terminal why line mode has not started. It may have to wait twice, by default
 * without a limit: to find out whose --nick that is, and for its own first connection. Each notice is printed
 * at most once.
 */
export class StartupNotices {
	readonly #isMember: boolean;
	readonly #adviseWhenOffline: (status: ConnectionStatus) => void;
	readonly #printed = new Set<string>();

	constructor(context: Context, isMember: boolean) {
		this.#isMember = isMember;
		this.#adviseWhenOffline = adviseWhenOffline(context);
	}

	/** Listens to the connection that finds out whose --nick that is. */
	readonly onNickStatus = (status: ConnectionStatus): void => {
		this.#adviseWhenOffline(status);
		if (status.hasOtherCertificate) this.#logOnce(connectionTextFor(status, this.#isMember));
		this.onStatus(status);
	};

	/** Says how to leave if the chat is offline. */
	onStatus({state, isDenied}: ConnectionStatus): void {
		if (state === 'offline' && !isDenied) this.#logOnce('even /quit waits for the connection; Ctrl+C exits');
	}

	#logOnce(line: string): void {
		if (!this.#printed.has(line)) log(line);
		this.#printed.add(line);
	}
}
