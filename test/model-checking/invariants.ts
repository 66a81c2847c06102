import type {Configuration, ReplicaId, Slot, View} from '../../source/consensus/index.ts';
import {epochOf} from '../../source/consensus/index.ts';
import type {Observations} from './stepped-replica.ts';

/** The recorded history of one node, that is, a replica with a particular storage. */
export type ObservedNode = {
	/** The node's name: '0a' is replica 0 with storage a. */
	readonly name: string;
	readonly storage: {readonly id: ReplicaId; readonly storageId: string};
	readonly observations: Observations;
};

/**
 * Checks the cluster-wide invariants against the full history of every node, and returns the first violation.
 * A vote counts for the storage that cast it, in the epoch of its view.
 */
export function findViolation(nodes: readonly ObservedNode[], first: Configuration): string | undefined {
	const log: string[] = [];
	for (const {name, observations} of nodes) {
		for (const [slot, {value, after}] of observations.applied) {
			for (const peer of nodes) {
				const theirs = peer.observations.applied.get(slot);
				if (theirs && theirs.value !== value)
					return `agreement: slot ${slot} holds ${value} at ${name} and ${theirs.value} at ${peer.name}`;
				if (theirs && theirs.after !== after)
					return `identical logs: ${name} and ${peer.name} differ after slot ${slot}`;
			}

			log[slot] = value;
		}
	}

	const configurations = [first];
	/** The epoch of each slot. Slot 1 holds the first voters. */
	const epochs: number[] = [];
	for (let slot = 2; log[slot] !== undefined; slot++) {
		epochs[slot] = configurations.length - 1;
		const next = nextIn(log[slot]!);
		if (next) configurations.push(next);
	}

	const chosen = chosenBy(nodes, configurations);
	for (const slot of epochs.keys())
		if (
			slot > 1 &&
			!chosen.some(
				each => each.slot === slot && each.text === log[slot] && epochOf(each.view) === epochs[slot],
			)
		)
			return `decided by a majority: slot ${slot} was applied without a majority of its epoch, ${log[slot]}`;

	const proposals = new Map<string, string>();
	for (const {name, observations} of nodes) {
		for (const [key, text] of observations.proposed) {
			const known = proposals.get(key) ?? text;
			if (known !== text) return `one proposal per view and slot: ${known} and ${text} in ${key}`;
			proposals.set(key, text);
			const [view, slot] = key.split(' ').map(Number) as [View, Slot];
			const other = chosen.find(
				each =>
					each.slot === slot &&
					each.view < view &&
					epochOf(each.view) === epochOf(view) &&
					each.text !== text,
			);
			if (other)
				return `a possibly decided value is reproposed: ${name} proposes ${text} for slot ${slot} in view ${view}, a majority voted for ${other.text} in view ${other.view}`;
		}
	}

	const conflict = chosen.find(one =>
		chosen.some(
			other =>
				other.slot === one.slot && epochOf(other.view) === epochOf(one.view) && other.text !== one.text,
		),
	);
	return conflict && `agreement: two values were decided for slot ${conflict.slot}`;
}

const nextByText = new Map<string, Configuration | undefined>();
/** Returns the next epoch's configuration if this encoded value holds one. */
function nextIn(text: string): Configuration | undefined {
	if (!text.includes('"next"')) return undefined;
	if (!nextByText.has(text)) nextByText.set(text, (JSON.parse(text) as {next: Configuration}).next);
	return nextByText.get(text);
}

type Chosen = {readonly view: View; readonly slot: Slot; readonly text: string};

function chosenBy(nodes: readonly ObservedNode[], configurations: readonly Configuration[]): Chosen[] {
	const votes = new Map<string, ObservedNode['storage'][]>();
	for (const {storage, observations} of nodes) {
		for (const [key, text] of observations.voted) {
			const vote = `${key} ${text}`;
			votes.set(vote, [...(votes.get(vote) ?? []), storage]);
		}
	}

	const chosen: Chosen[] = [];
	for (const [vote, storages] of votes) {
		const [view, slot, ...text] = vote.split(' ');
		const voters = configurations[epochOf(Number(view))]?.voters ?? [];
		const count = storages.filter(({id, storageId}) =>
			voters.some(voter => voter.id === id && voter.storageId === storageId),
		).length;
		// Deliberately avoid the core's `majorityOf`, so that a bug in it is caught.
		if (2 * count > voters.length)
			chosen.push({view: Number(view), slot: Number(slot), text: text.join(' ')});
	}

	return chosen;
}
