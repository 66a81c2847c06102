import {type ReplicaId, viewName} from '../../source/consensus/index.ts';
import {isIsolated} from '../../source/screen/cluster-view.ts';
import {Diagram, type Lane} from './diagram/diagram.ts';
import type {Action} from './link.ts';
import type {SimulatedCluster} from './simulation/simulated-cluster.ts';

/**
 * The maximum number of moving packets to draw, earliest arrival first. Packets that the user has stopped are
 * always drawn.
 */
const maxMovingPackets = 4;

const packetButtons = {
	hold: {label: 'Hold', symbol: 'Hold'},
	release: {label: 'Release', symbol: '✓'},
	lose: {label: 'Drop', symbol: '✕'},
};

const diagram = new Diagram();

/** Draws the current state of a simulated chat cluster. The diagram's buttons call `act`. */
export function drawCluster(cluster: SimulatedCluster, act: (action: Action) => void): void {
	const packets = cluster.network.visible;
	const stopped = packets.filter(({arrivesAt}) => arrivesAt === undefined);
	const moving = packets
		.filter(each => !stopped.includes(each))
		.toSorted((one, other) => one.arrivesAt! - other.arrivesAt!);
	const inFlight = [...moving.slice(0, maxMovingPackets), ...stopped].map(({id, arrow, arrivesAt}) => {
		const commands = arrivesAt === undefined ? (['release', 'lose'] as const) : (['hold'] as const);
		const actions = commands.map(to => ({...packetButtons[to], run: () => act({type: 'packet', id, to})}));
		return {...arrow!, actions};
	});
	diagram.show({
		lanes: cluster.ids.map(id => laneOf(cluster, id, act)),
		rows: cluster.trace.currentRows(),
		inFlight,
	});
}

function laneOf(cluster: SimulatedCluster, id: ReplicaId, act: (action: Action) => void): Lane {
	const status = cluster.replica(id)?.chat.replica.core.status();
	const kind = status ? 'kill' : 'restart';
	const actions = [
		{label: status ? 'Kill' : 'Restart', run: () => act({type: 'fault', fault: {kind, ids: [id]}})},
	];
	if (!status) return {role: 'down', isDown: true, facts: [['–'], ['–']], actions};
	const role = isIsolated(cluster.monitor.getSnapshot().replicas[id]!) ? 'isolated' : status.role;
	const facts = [[`promised ${viewName(status.view)}`], [`applied ${status.delivered}`]];
	return {role, isDown: false, facts, actions};
}
