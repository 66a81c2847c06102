import type {MonitorStore} from '../../chat/admin/monitor/monitor-store.ts';
import type {ClusterConfig} from '../../chat/model/configuration/cluster.ts';

/** Explains one step of a scenario to an audience that is new to Paxos. */
export type Caption = {
	/** The action that this step performs. */
	readonly now: string;
	/** The part of the screen to watch. */
	readonly look: string;
	/** The guarantee that this step demonstrates. */
	readonly proves: string;
};

/** Displays running scenarios to an audience. */
export type Presenter = {
	/** Shows the cluster of the next phase. */
	show(cluster: ClusterConfig, monitor: MonitorStore, phase: string): Promise<void>;
	/** Shows a caption. Resolves when the step that it explains may begin. */
	explain(caption: Caption): Promise<void>;
};
