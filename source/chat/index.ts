/** The entry point `paxos-chat`: the client library; see docs/client.md. */

export {UserError} from '../common/errors.ts';
export {ClientError, type ClientErrorCode} from './client/client-error.ts';
export type {Credentials} from './client/credentials.ts';
export {
	type ConnectOptions,
	connect,
	type PublicClient as Client,
	type PublicSession as Session,
	type PublicSnapshot as ClientSnapshot,
	type PublicStore as ClientStore,
} from './client/public-client.ts';
export type {OpenFailure, SubmitResult} from './client/session.ts';
export type {ClusterConfig} from './cluster.ts';
export {readConfig} from './config.ts';
export type {Presence, Profile} from './protocol/events.ts';
export {createIdentity, type Identity} from './protocol/identity.ts';
export {amend, isAmendment} from './state/amendments.ts';
export {replyTo, targetOf} from './state/rooms.ts';
export type {ChatMessage, Destination, EmojiName} from './state/types.ts';
