/**
 * Asks the running replicas whether a ticket is current, and whether a machine may give up what it has for
 * it.
 */

import type {Holdings, MachinePaths} from '../../source/chat/admin/enrollment/enrollment.ts';
import {type Ticket, ticketFromFiles} from '../../source/chat/admin/enrollment/ticket.ts';
import {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import type {ReplicaReport} from '../../source/chat/admin/monitor/monitor-report.ts';
import {type ClusterConfig, withReplicas} from '../../source/chat/model/configuration/cluster.ts';
import {parseConfig} from '../../source/chat/model/configuration/config.ts';
import {newCredentials} from '../../source/chat/model/people/credentials.ts';
import {clusterIdOf} from '../../source/chat/model/protocol/authentication.ts';
import {isVoter, type Status} from '../../source/chat/model/protocol/events.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';

/** The state of a ticket's cluster, as its replicas report it. */
export type ClusterAnswer = {
	/** The ticket, with the current list of replicas. */
	readonly ticket: Ticket;
	/** The statuses of the replicas that have accepted the ticket's secret. */
	readonly statuses: readonly Status[];
	/** Whether replicas have answered, but none has accepted the secret. */
	readonly isRefused: boolean;
};

/** Returns the replicas of a ticket. Throws a UserError if its configuration is invalid. */
export function clusterOf({config, replicas}: Ticket): ClusterConfig {
	const listed = parseConfig(config, 'the ticket');
	return replicas ? withReplicas(listed, replicas) : listed;
}

async function ask(ticket: Ticket): Promise<ClusterAnswer> {
	const credentials = {...newCredentials(), secret: ticket.secret};
	const monitor = new Monitor({cluster: clusterOf(ticket), credentials});
	try {
		const {replicas} = await monitor.once();
		const {known, refusal, store} = monitor;
		const isOther = ({id}: ReplicaReport) => monitor.isOfOtherCluster(id, clusterIdOf(ticket.secret));
		const live = replicas.filter(each => each.state !== 'down' && !isOther(each));
		return {
			ticket: known.slot > (ticket.replicas?.slot ?? 0) ? {...ticket, replicas: known} : ticket,
			statuses: live.flatMap(({id}) => store.replica(id)?.status ?? []),
			isRefused: live.length === 0 && (refusal !== undefined || replicas.some(isOther)),
		};
	} finally {
		monitor.close();
	}
}

/**
 * Rejects with a UserError if the ticket may be an old or a foreign one. A machine gives up another cluster's
 * files only if a voter accepts the ticket, and that other cluster no longer works. An empty machine needs no
 * answer, since the founder may not have started yet.
 */
export async function checkTicket(
	ticket: Ticket,
	holdings: Holdings,
	paths: MachinePaths,
): Promise<ClusterAnswer> {
	const askFormer = async () => {
		const former = holdings.secret === 'other' ? await ticketFromFiles(paths) : undefined;
		return former && ask(former);
	};
	// Files that cannot be read name no cluster that could be asked.
	const [answer, former] = await Promise.all([ask(ticket), askFormer().catch(() => undefined)]);
	if (answer.isRefused)
		throw new UserError(
			'the running replicas refuse this ticket: get a new one, or, after a restore, start the restored replica first; nothing was changed',
			exitCodes.unreachable,
		);
	if (holdings.foreign.length === 0 && holdings.secret !== 'other') return answer;
	if (!answer.statuses.some(isVoter))
		throw new UserError(
			`${paths.data} belongs to another cluster, and no voter of the ticket's cluster answers: start its founder, or get a new ticket; nothing was changed`,
			exitCodes.unreachable,
		);
	if (former?.statuses.some(({hasQuorum}) => hasQuorum))
		throw new UserError(
			`${paths.data} belongs to another cluster, which still works: stop that one everywhere, or use another folder; nothing was changed`,
		);
	return answer;
}
