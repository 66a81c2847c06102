import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import type {Host} from '../../../replication/index.ts';

/**
 * The start of a cluster, either with an empty chat or with a restored one. Its random `id` tells the
 * messages after the position `after` from those that another cluster, even one with the same secret, has at
 * the same positions.
 *
 * The state lists a chat's foundings, oldest first. Those before log version 21 were not logged.
 */
export type LoggedFounding = {readonly id: string; readonly after: number};

export const newFoundingId = ({randomBytes}: Pick<Host, 'randomBytes'>): string =>
	randomBytes(8).toString('hex');

export const foundingIdSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/));

export const foundingsSchema = v.pipe(
	v.array(v.object({id: foundingIdSchema, after: v.custom<number>(isCount)})),
	v.readonly(),
);

/**
 * Returns the id under which clients store positions: the id of the cluster's secret, and of its latest
 * founding.
 */
export const withFounding = (cluster: string, foundings: readonly LoggedFounding[]): string =>
	foundings.length === 0 ? cluster : `${cluster}.${foundings.at(-1)!.id}`;

/** The inverse of `withFounding`: returns the id that challenges and invitations name. */
export const withoutFounding = (clusterId: string): string => clusterId.split('.')[0]!;
