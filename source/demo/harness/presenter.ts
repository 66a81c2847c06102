import type {MonitorStore} from '../../chat/client/monitor-store.ts';
import type {ClusterConfig} from '../../chat/cluster.ts';

/** Explains one step of a scenario to people who have never seen Paxos. */
export type Caption = {
	/** What happens now. */
	readonly now: string;
	/** What to look at. */
	readonly look: string;
	/** What it proves. */
	readonly proves: string;
};

/** Shows running scenarios to people. */
export type Presenter = {
	/** Shows the cluster of the next phase. */
	show(cluster: ClusterConfig, monitor: MonitorStore, phase: string): Promise<void>;
	/** Shows a caption. Resolves when the step that it explains may begin. */
	explain(caption: Caption): Promise<void>;
};
