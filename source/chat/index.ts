/** The entry point `paxos-chat`: the client library; see docs/client.md. */

export {UserError} from '../common/errors.ts';
export {ClientError, type ClientErrorCode} from './client/client-error.ts';
export {
	type ConnectOptions,
	connect,
	createPublicIdentity as createIdentity,
	type PublicClient as Client,
	type PublicSession as Session,
	type PublicSnapshot as ClientSnapshot,
	type PublicStore as ClientStore,
} from './client/public/public-client.ts';
export {
	type PublicDestination as Destination,
	publicTargetOf as targetOf,
	replyTo,
} from './client/public/public-targets.ts';
export type {OpenFailure, SubmitResult} from './client/session/session-results.ts';
export {readChosenConfig as readConfig} from './device/chosen-config.ts';
export type {ClusterConfig} from './model/configuration/cluster.ts';
export type {Credentials} from './model/people/credentials.ts';
export type {Presence, Profile} from './model/protocol/events.ts';
export type {Identity} from './model/protocol/identity.ts';
export {amend, isAmendment} from './model/state/amendments.ts';
export type {ChatMessage, EmojiName} from './model/state/types.ts';
export {splitMessage} from './model/text/split-message.ts';
