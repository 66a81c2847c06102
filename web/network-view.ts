import {currentLeader, isIsolated} from '../cli/tui/cluster-view.ts';
import type {MonitoredReplica} from '../source/chat/client/monitor-store.ts';
import {viewName} from '../source/consensus/index.ts';
import {createElement, find} from './element.ts';
import type {Action} from './link.ts';
import type {Packet, Place} from './simulation/packet-network.ts';
import type {SimulatedCluster} from './simulation/simulated-cluster.ts';

type Point = {readonly x: number; readonly y: number};

/** What each type of message says, in words that need no Paxos. The last ones are shown only if there is nothing else. */
const meanings = [
	['prepare', 'May I lead?'],
	['promise', 'Yes; this I have accepted'],
	['accept', 'Write this'],
	['accepted', 'Written'],
	['request', 'Please add'],
	['open', 'Hello'],
	['result', 'Done'],
	['logRequest', 'What did I miss?'],
	['logEntries', 'This'],
	['heartbeat', 'I am here'],
] as const;
const rankOf = (label: string): number => {
	const rank = meanings.findIndex(([type]) => label.split(' ')[0] === type);
	return rank === -1 ? meanings.length : rank;
};

/** More are shown without words. */
const maxLabelled = 24;
const maxExplained = 7;
const maxShown = 120;

/** The replicas, and what travels between them. Everything in it can be clicked, and reached with the Tab key. */
export class NetworkView {
	readonly #element = find('#network');
	readonly #cluster: SimulatedCluster;
	readonly #act: (action: Action) => void;
	/** By id. */
	readonly #replicas: readonly HTMLElement[];
	readonly #packets = new Map<Packet, HTMLElement>();

	constructor(cluster: SimulatedCluster, act: (action: Action) => void) {
		this.#cluster = cluster;
		this.#act = act;
		this.#replicas = cluster.ids.map(id => {
			const onclick = () =>
				act({type: 'fault', fault: {kind: cluster.replica(id) ? 'kill' : 'restart', ids: [id]}});
			const rows = [`r${id}`, '', ''].map(text => createElement('span', {}, text));
			return createElement('button', {className: 'replica', onclick}, ...rows);
		});
		const clients = createElement('div', {className: 'clients'}, 'you and other clients');
		this.#element.replaceChildren(clients, ...this.#replicas);
	}

	/** `now` may be between two milliseconds of the simulation, so that packets move smoothly. */
	draw(now: number): void {
		const {ids, monitor, network} = this.#cluster;
		const {clientWidth: width, clientHeight: height} = this.#element;
		const placeOf = (place: Place): Point => {
			if (place === 'clients') return {x: width / 2, y: height - 12};
			const angle = (2 * Math.PI * place) / ids.length - Math.PI / 2;
			const [right, down] = [Math.cos(angle), Math.sin(angle)];
			return {x: width / 2 + (width / 2 - 64) * right, y: (height - 20) / 2 + (height / 2 - 44) * down};
		};
		for (const replica of monitor.getSnapshot().replicas) this.#drawReplica(replica, placeOf(replica.id));
		const shown = network.visible.slice(-maxShown);
		for (const [packet, element] of this.#packets)
			if (!shown.includes(packet)) {
				element.remove();
				this.#packets.delete(packet);
			}

		const words = shown.filter(({labels}) => labels.some(label => label !== 'heartbeat')).length;
		this.#element.dataset.words = words <= maxExplained ? 'all' : words <= maxLabelled ? 'few' : 'none';
		for (const packet of shown) {
			const {from, to, sentAt, arrivesAt} = packet;
			const [a, b] = [placeOf(from), placeOf(to)];
			const passed = arrivesAt === undefined ? 0.5 : (now - sentAt) / (arrivesAt - sentAt);
			// From the edge of one box to that of the other.
			const share = 0.15 + 0.7 * Math.min(1, Math.max(0, passed));
			const element = this.#packets.get(packet) ?? this.#addPacket(packet);
			moveTo(element, {x: a.x + share * (b.x - a.x), y: a.y + share * (b.y - a.y)});
		}
	}

	#drawReplica(replica: MonitoredReplica, point: Point): void {
		const {id, status} = replica;
		const button = this.#replicas[id]!;
		const state = this.#stateOf(replica);
		const slots = status ? `applied ${status.appliedSlot}, view ${viewName(Math.max(0, status.view))}` : '';
		setText(button.children[1]!, state);
		setText(button.children[2]!, slots);
		button.dataset.state = state;
		button.title = state === 'down' ? `Start r${id} again` : `Kill r${id}`;
		moveTo(button, point);
	}

	#stateOf(replica: MonitoredReplica): string {
		if (!this.#cluster.replica(replica.id)) return 'down';
		if (isIsolated(replica)) return 'isolated';
		if (currentLeader(this.#cluster.monitor.getSnapshot()).id === replica.id) return 'leader';
		if (replica.status?.role === 'candidate') return 'candidate';
		if (replica.status?.isSuspecting) return 'suspects';
		return replica.state === 'electing' ? 'no leader' : 'follower';
	}

	#addPacket(packet: Packet): HTMLElement {
		const [label = ''] = packet.labels.toSorted((one, other) => rankOf(one) - rankOf(other));
		const [type, meaning] = meanings[rankOf(label)] ?? [label, ''];
		const element = createElement('div', {className: 'packet'});
		const way = [packet.from, packet.to]
			.map(place => (place === 'clients' ? 'client' : `r${place}`))
			.join('→');
		element.dataset.type = type;
		const add = (
			to: 'hold' | 'release' | 'lose',
			title: string,
			...content: ReadonlyArray<Node | string>
		) => {
			const onclick = () => this.#act({type: 'packet', id: packet.id, to});
			element.append(createElement('button', {title, onclick}, ...content));
		};
		if (packet.arrivesAt === undefined) {
			element.dataset.held = '';
			add('release', 'Let it go on', `${way} ${label} ▸`);
			add('lose', 'Lose it', '✕');
		} else
			add(
				'hold',
				`${way} “${meaning}”: click to hold it back`,
				label,
				createElement('span', {}, `${way} ${meaning}`),
			);
		this.#packets.set(packet, element);
		return this.#element.appendChild(element);
	}
}

function moveTo({style}: HTMLElement, {x, y}: Point): void {
	style.transform = `translate(${x}px, ${y}px) translate(-50%, -50%)`;
}

function setText(element: Element, text: string): void {
	if (element.textContent !== text) element.textContent = text;
}
