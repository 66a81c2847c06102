import {decodeRequests, decodeResults} from '../../source/chat/model/protocol/client-codec.ts';
import type {AttachSessions, IndexedResult} from '../../source/chat/model/protocol/events.ts';
import {sessionIdOf} from '../../source/chat/model/protocol/nonce.ts';
import {resultIdOf} from '../../source/chat/model/state/requests.ts';
import type {ClientRequest} from '../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {ClientHost} from './client-network/client-host.ts';
import type {SimulatedConnection} from './client-network/simulated-connection.ts';

type RequestObserver = {
	/** Called when a request is first sent. */
	onRequest(request: ClientRequest): void;
	/** Called when an unanswered request is sent again, to another replica than the first time. */
	onFailover(): void;
	/** Called when an earlier message of a session is acknowledged while a later one is unanswered. */
	onLateResult(): void;
	/** Called with the first final result of a request, before the client handles it. */
	onResult(request: ClientRequest, result: IndexedResult): void;
};

/** Reads requests and their results off a host's connections, so that checks need not trust its clients. */
export function tapRequests(host: ClientHost, observer: RequestObserver): void {
	/** The session ids of each connection, by session index. */
	const attached = new WeakMap<SimulatedConnection, Map<number, string>>();
	/** The unanswered request of each session id. */
	const pending = new Map<string, {readonly request: ClientRequest; readonly replica: ReplicaId}>();
	const onRequest = (request: ClientRequest, replica: ReplicaId) => {
		const first = pending.get(request.client);
		if (JSON.stringify(first?.request) !== JSON.stringify(request)) {
			pending.set(request.client, {request, replica});
			observer.onRequest(request);
		} else if (first?.replica !== replica) observer.onFailover();
	};

	host.onSent = (event, data, connection) => {
		const ids = attached.get(connection) ?? new Map<number, string>();
		attached.set(connection, ids);
		if (event === 'attachSessions')
			for (const secret of (data as AttachSessions).secrets) ids.set(ids.size, sessionIdOf(secret));
		if (event === 'submit')
			for (const request of decodeRequests(data, ids)!) onRequest(request, connection.replica);
	};
	host.onReceived = (event, data, connection) => {
		if (event !== 'results') return;
		for (const result of decodeResults(data)!) {
			const request = pending.get(attached.get(connection)!.get(result.sessionIndex)!)?.request;
			if (request?.type === 'message' && result.status === 'ok' && result.sequence < request.sequence)
				observer.onLateResult();
			if (!request || !isFinalResultOf(request, result)) continue;
			pending.delete(request.client);
			observer.onResult(request, result);
		}
	};
}

function isFinalResultOf(request: ClientRequest, result: IndexedResult): boolean {
	if ('nonce' in result) return request.type !== 'message' && result.nonce === request.nonce;
	const {session, sequence} = resultIdOf(request);
	return result.status !== 'busy' && result.session === session && result.sequence === sequence;
}
