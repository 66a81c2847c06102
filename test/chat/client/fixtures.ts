import {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {type ClusterConfig, defaults} from '../../../source/chat/model/configuration/cluster.ts';
import type {ChatMessage, ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {waitTimeoutMs} from '../../support/wait.ts';

/** Creates a client for one test. Its requests do not time out unless the test sets `requestTimeoutMs`. */
export function createClient(options: ClientOptions): Client {
	return closeAfterTest(new Client({requestTimeoutMs: waitTimeoutMs, ...options}));
}

/** Builds replica addresses from host names: `a b` puts replica 0 at a:1 and replica 1 at b:2. */
export const placesOf = (hosts: string): readonly ReplicaPlace[] =>
	hosts.split(' ').map((host, id) => ({id, host, port: id + 1}));

import {personOf} from '../../support/person-of.ts';

/** The configuration of an open chat whose replicas listen on these ports. */
export function clusterAt(...ports: readonly number[]): ClusterConfig {
	const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', bind: '127.0.0.1', port}));
	return {...defaults, open: true, f: (ports.length - 1) / 2, replicas};
}

export function messageAt(position: number, change: Partial<ChatMessage> = {}): ChatMessage {
	const sender = {
		client: 'a'.repeat(32),
		sequence: position,
		author: personOf(change.nick ?? 'alïce'),
		nick: 'alïce',
	};
	return {position, slot: position, ...sender, text: `文${position}`, at: 1_790_000_000_000, ...change};
}

export const messagesFrom = (first: number, count: number): ChatMessage[] =>
	Array.from({length: count}, (_, index) => messageAt(first + index));

export const viewEntered = (view: number, replica: number, at: number) =>
	({type: 'viewEntered', view, reason: {type: 'voters', voters: [0, 1, 2]}, replica, at}) as const;
