import {parseValue, replicaId} from '../../source/chat/model/argument-types.ts';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';

/** Parses the id of one of the cluster's replicas. Throws a UserError prefixed with `name`. */
export function parseReplicaId(cluster: ClusterConfig, name: string, text: string): ReplicaId {
	const ids = cluster.replicas.map(({id}) => id);
	const expected = `the id of a replica of the cluster: ${ids.join(', ')}`;
	const {parse} = replicaId(Math.max(...ids));
	const parseKnown = (id: string) => ids.find(known => known === parse(id));
	return parseValue(name, {expected, parse: parseKnown}, text);
}

/** Parses and deduplicates replica ids. `all` selects every replica of the cluster. */
export const parseReplicaIds = (cluster: ClusterConfig, texts: readonly string[]): readonly ReplicaId[] =>
	texts.includes('all')
		? cluster.replicas.map(({id}) => id)
		: [...new Set(texts.map(text => parseReplicaId(cluster, 'ID', text)))];
