/** The entry point `paxos-chat`: the client library; see docs/client.md. */

export {UserError} from '../common/errors.ts';
export {ClientError, type ClientErrorCode} from './client/client-error.ts';
export type {Credentials} from './client/credentials.ts';
export {
	type ConnectOptions,
	connect,
	createPublicIdentity as createIdentity,
	type PublicClient as Client,
	type PublicSession as Session,
	type PublicSnapshot as ClientSnapshot,
	type PublicStore as ClientStore,
} from './client/public-client.ts';
export {
	type PublicDestination as Destination,
	publicTargetOf as targetOf,
	replyTo,
} from './client/public-targets.ts';
export type {OpenFailure, SubmitResult} from './client/session-results.ts';
export type {ClusterConfig} from './cluster.ts';
export {readChosenConfig as readConfig} from './directory/chosen-config.ts';
export type {Presence, Profile} from './protocol/events.ts';
export type {Identity} from './protocol/identity.ts';
export {amend, isAmendment} from './state/amendments.ts';
export type {ChatMessage, EmojiName} from './state/types.ts';
export {splitMessage} from './text/split-message.ts';
