/** The public client API: chat with a cluster, monitor it, and send admin commands to its replicas. */

export type {ExitCode} from '../common/errors.ts';
export {UserError} from '../common/errors.ts';
export type {Client} from './client/client.ts';
export type {ClientOptions} from './client/client-options.ts';
export type {ClientSnapshot, ClientStore, ConnectionStatus, PendingMessage} from './client/client-store.ts';
export {connect, readCredentials} from './client/connect.ts';
export type {Credentials} from './client/credentials.ts';
export type {HistoryEntry} from './client/message-history.ts';
export type {Renames} from './client/names.ts';
export type {OpenFailure, Session, SessionClient, SessionOptions, SubmitResult} from './client/session.ts';
export type {SubscriptionStart} from './client/subscription.ts';
export type {ClusterConfig, Constants, Invitation, ReplicaAddress} from './cluster.ts';
export {parseConfig, readConfig} from './config.ts';
export type {AdminCommandResult} from './monitor/admin-client.ts';
export {AdminClient, type AdminClientOptions} from './monitor/admin-client.ts';
export type {ClusterHealth} from './monitor/cluster-health.ts';
export {Monitor, type MonitorOptions} from './monitor/monitor.ts';
export type {MonitorReport, ReplicaReport} from './monitor/monitor-report.ts';
export type {Agreement, MonitoredReplica, MonitorSnapshot, MonitorStore} from './monitor/monitor-store.ts';
export type {Diagnosis, Outage, Warning} from './protocol/diagnosis.ts';
export type {
	FaultCommand,
	IndexedResult,
	KnownReplicas,
	MessageRange,
	OperatorCommand,
	Presence,
	Profile,
	ReadMarks,
	ReadRequest,
	Redactions,
	ReplicaEvent,
	ServiceState,
	SlotReport,
} from './protocol/events.ts';
export {createIdentity, type Identity} from './protocol/identity.ts';
export {amend, isAmendment} from './state/amendments.ts';
export type {LinkedDevice} from './state/device-table.ts';
export type {PersonNames} from './state/members.ts';
export type {MessageFilter} from './state/message-filter.ts';
export type {ReplicaListState} from './state/replica-list.ts';
export type {MessageKind, Room} from './state/rooms.ts';
export {replyTo, targetOf} from './state/rooms.ts';
export type {
	Access,
	AdminChange,
	ChatMessage,
	ClientRequest,
	Denial,
	Destination,
	DeviceChange,
	EmojiName,
	Reaction,
	Reference,
	ReplicaPlace,
	Revisions,
	Target,
} from './state/types.ts';
