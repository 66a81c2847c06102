import type {Client} from '../chat/client/client.ts';
import {describeRespelling} from '../chat/client/describe-respelling.ts';
import type {Session} from '../chat/client/session.ts';
import {messageOf} from '../common/errors.ts';
import {steadyTime} from '../common/steady-time.ts';
import type {Slot} from '../consensus/index.ts';
import {formatLoadSummary} from '../load/load-summary.ts';
import type {RunningLoad} from '../load/running-load.ts';
import {describeFault} from './fault-dialogs.ts';
import {executeFault, type FaultAccess} from './fault-execution.ts';
import {type Effect, outcome, type UiEvent} from './state.ts';

const actionTypes = ['say', 'withdraw', 'rename', 'fault', 'batch', 'stopBatch', 'connect'] as const;
/** An effect that acts on the cluster rather than on the terminal or local files. */
export type UserAction = Extract<Effect, {type: (typeof actionTypes)[number]}>;
export const isUserAction = (effect: Effect): effect is UserAction =>
	actionTypes.some(type => type === effect.type);

type UserActionsOptions = {
	readonly client: Pick<Client, 'moveTo' | 'session' | 'store'>;
	readonly session: Session;
	readonly dispatch: (event: UiEvent) => void;
	readonly faults: FaultAccess;
	readonly startLoad: (load: Pick<Effect & {type: 'batch'}, 'messages' | 'clients' | 'nick'>) => RunningLoad;
};

const loadRefreshMs = 250;
/** How long a skip command waits for its second session to open. */
const openTimeoutMs = 1000;

/**
 * Performs the user's actions on a cluster: a real one in the terminal, or a simulated one in the browser.
 */
export class UserActions {
	readonly #options: UserActionsOptions;
	/**
	 * A spare session for the message that follows a skipped slot, since the main session is blocked until its
	 * pending message is applied.
	 */
	#secondSession: Session | null = null;
	/** The slot of the most recent skip that this client requested and a leader accepted. */
	#skippedSlot: Slot | undefined;
	#load: RunningLoad | null = null;

	constructor(options: UserActionsOptions) {
		this.#options = options;
	}

	async perform(action: UserAction): Promise<void> {
		const {client, session, dispatch, faults, startLoad} = this.#options;
		switch (action.type) {
			case 'say': {
				// Use the second session only if this client skipped the slot. Any other hole may be the slot of the
				// pending message, which the new message would then overtake.
				const hole = client.store.getSnapshot().serviceState?.hole;
				const isBlocked = hole != null && hole === this.#skippedSlot;
				const second = isBlocked && session.hasPendingMessage ? this.#secondSession : null;
				if (second !== null) {
					this.#secondSession = null;
					dispatch(outcome(true, 'a second client sends this message: the first is waiting'));
				}

				await (second ?? session).submit(action.text, action.target);
				return;
			}
			case 'withdraw':
				if (session.withdraw(action.key)) client.store.forget(action.key);
				return;
			case 'rename': {
				const notice = describeRespelling(client.store.profile, action.nick);
				const failure = await session.rename(action.nick);
				if (failure) dispatch(outcome(false, `you are still ${session.nick}: ${failure.reason}`));
				else if (notice) dispatch(outcome(true, notice));
				return;
			}
			case 'fault':
				if (action.fault.kind === 'skip') {
					const second = client.session(session.nick);
					// The session cannot open while an earlier hole blocks the log, hence the timeout.
					await Promise.race([
						second.open(),
						new Promise<void>(resolve => setTimeout(resolve, openTimeoutMs)),
					]);
					this.#secondSession = second;
				}

				return executeFault(action.fault, faults).then(
					({text, skippedSlot}) => {
						this.#skippedSlot = skippedSlot ?? this.#skippedSlot;
						dispatch({type: 'toast', text});
					},
					error => dispatch(outcome(false, `${describeFault(action.fault)}: ${messageOf(error)}`)),
				);
			case 'batch':
				return this.showLoad(startLoad(action));
			case 'stopBatch':
				return this.stopLoad();
			case 'connect':
				return client.moveTo(action.id);
		}
	}

	/** Publishes a load run's metrics periodically. Resolves when the run ends. */
	async showLoad(load: RunningLoad): Promise<void> {
		const {dispatch} = this.#options;
		this.#load = load;
		const refresh = setInterval(
			() => dispatch({type: 'batch', load: {metrics: load.getMetrics()}}),
			loadRefreshMs,
		);
		const {report} = await load.ended.finally(() => clearInterval(refresh));
		const summary = formatLoadSummary(report).join('\n');
		dispatch({type: 'batch', load: {metrics: load.getMetrics(), summary, endedAt: steadyTime()}});
	}

	stopLoad(): void {
		this.#load?.stop();
	}
}
