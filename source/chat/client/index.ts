/** The public client API: chat with a cluster, monitor it, and send admin commands to its replicas. */

export type {ExitCode} from '../../common/errors.ts';
export {UserError} from '../../common/errors.ts';
export type {ClusterConfig, Constants, Invitation, ReplicaAddress} from '../cluster.ts';
export {parseConfig, readConfig} from '../config.ts';
export type {
	FaultCommand,
	IndexedResult,
	KnownReplicas,
	MessageRange,
	OperatorCommand,
	Presence,
	ReadMarks,
	ReadRequest,
	Redactions,
	ReplicaEvent,
	ServiceState,
	SlotReport,
} from '../protocol/events.ts';
export {createIdentity, type Identity} from '../protocol/identity.ts';
export {amend, isAmendment} from '../state/amendments.ts';
export type {MessageFilter} from '../state/message-filter.ts';
export type {ReplicaListState} from '../state/replica-list.ts';
export type {MessageKind, Room} from '../state/rooms.ts';
export {replyTo, targetOf} from '../state/rooms.ts';
export type {
	Access,
	ChatMessage,
	ClientRequest,
	Denial,
	Destination,
	EmojiName,
	MemberChange,
	Reaction,
	Reference,
	ReplicaPlace,
	Revisions,
	Target,
} from '../state/types.ts';
export type {AdminCommandResult} from './admin-client.ts';
export {AdminClient, type AdminClientOptions} from './admin-client.ts';
export type {Client} from './client.ts';
export type {ClientOptions} from './client-options.ts';
export type {ClientSnapshot, ClientStore, ConnectionStatus, PendingMessage} from './client-store.ts';
export type {ClusterHealth} from './cluster-health.ts';
export {connect, readCredentials} from './connect.ts';
export type {Credentials} from './credentials.ts';
export type {HistoryEntry} from './message-history.ts';
export {Monitor, type MonitorOptions} from './monitor.ts';
export type {MonitorReport, ReplicaReport} from './monitor-report.ts';
export type {Agreement, MonitoredReplica, MonitorSnapshot, MonitorStore} from './monitor-store.ts';
export type {OpenFailure, Session, SessionClient, SessionOptions, SubmitResult} from './session.ts';
export type {SubscriptionStart} from './subscription.ts';
