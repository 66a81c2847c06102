import {setTimeout as sleep} from 'node:timers/promises';
import {isDeepStrictEqual} from 'node:util';
import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {
	caveatIn,
	comparedReplicas,
	type MonitorReport,
	type ReplicaReport,
} from '../../source/chat/admin/monitor/monitor-report.ts';
import {listOf} from '../../source/chat/model/protocol/event-text.ts';
import {isCutOff} from '../../source/chat/model/protocol/events.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {toSafeJson} from '../../source/common/text/safe-text.ts';
import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {requireAccess, requireAnswer, withMonitor} from '../cluster/cluster-access.ts';
import {clusterFlags} from '../cluster/cluster-flags.ts';
import {type Context, loadContext} from '../cluster/context.ts';
import {exitWithoutReader, isTerminal, printJson, printLines} from '../output.ts';
import {shutdownSignal, untilShutdown} from '../shutdown.ts';
import {formatTable} from '../table.ts';

export async function monitor(flags: Flags): Promise<number> {
	const isTui = isTerminal() && !flags.once && !flags.json && !flags.plain;
	const context = await loadContext(flags, {isTui});
	if (isTui) return (await import('../tui/open-tui.ts')).openTui(context, {initialView: 'monitor'});
	return withMonitor(context, client => (flags.once ? printOnce : printRepeatedly)(client, context));
}

async function printOnce(client: Monitor, context: Context): Promise<number> {
	const {flags} = context;
	const report = await client.once();
	requireAccess(client, flags);
	if (flags.json) printJson(report);
	else printLines(formatReport(report, flags));
	if (report.agreement === 'diverged') return exitCodes.diverged;
	requireAnswer(client, context);
	return exitCodeByState[report.state];
}

const exitCodeByState = {
	ok: exitCodes.success,
	degraded: exitCodes.failure,
	unavailable: exitCodes.unavailable,
};

const intervalMs = 1000;

/** Prints a report every `intervalMs` until shutdown. A table is printed only if it has changed. */
async function printRepeatedly(client: Monitor, {flags}: Context): Promise<number> {
	exitWithoutReader();
	const shutdown = untilShutdown();
	let last: readonly string[] = [];
	while (!shutdownSignal.aborted) {
		const report = await client.once();
		requireAccess(client, flags);
		const lines = flags.json ? [toSafeJson(report)] : [...formatReport(report, flags), ''];
		if (flags.json || !isDeepStrictEqual(lines, last)) printLines(lines);
		last = lines;
		await sleep(intervalMs, undefined, {signal: shutdownSignal}).catch(() => {});
	}

	return shutdown;
}

/** The report's columns, apart from the hash. For a local cluster, the table fits in 80 columns. */
const tableHeader = ['id', 'address', 'state', 'view', 'role', 'decided', 'applied', 'msgs'];

function formatReport(report: MonitorReport, flags: Flags): readonly string[] {
	const {replicas, agreement, comparedAt, freshThrough, why} = report;
	const compared = comparedReplicas(report);
	const text = (value: unknown) => String(value ?? '-');
	const newest = replicas.reduce((one, other) => (compareViews(other, one) > 0 ? other : one));
	const currentVoters = newest.voters ?? [];
	const rows = replicas.map(replica => [
		`r${replica.id}`,
		replica.address,
		replica.state,
		text(replica.view),
		// A partitioned or superseded leader still reports itself as the leader.
		replica.role === 'leader' && (isCutOff(replica.faults) || compareViews(replica, newest) < 0)
			? '-'
			: text(replica.role),
		text(replica.decided),
		text(replica.executed),
		text(replica.messages),
		compared.includes(replica) ? text(replica.hash?.slice(0, 8)) : '-',
	]);
	const remarks = replicas.flatMap(({id, why, epoch, role, faults}) =>
		[
			why,
			epoch !== null && epoch !== newest.epoch && `is still in epoch ${epoch}`,
			currentVoters.length > 0 &&
				!currentVoters.includes(id) &&
				'has no vote yet: it gets one once it is reachable and has caught up',
			role === 'nonVoting' &&
				currentVoters.includes(id) &&
				`has no vote, because the vote belongs to its previous storage; to transfer it: ${programName} replace ${id}${clusterFlags(flags)}`,
			faults?.isIsolated && 'is isolated from its peers',
			faults?.loss && `drops ${Math.round(faults.loss * 100)}% of the messages from its peers`,
		].flatMap(remark => (remark ? [`r${id}: ${remark}`] : [])),
	);
	const where = comparedAt === null ? '' : ` at slot ${comparedAt} on ${listOf(compared.map(({id}) => id))}`;
	const caveats = replicas.flatMap(replica => {
		const caveat = caveatIn(report, replica);
		return caveat ? [`; r${replica.id} is ${caveat}`] : [];
	});
	const summary = [
		currentVoters.length > 0 && `epoch ${newest.epoch}: ${currentVoters.map(id => `r${id}`).join(' ')} vote`,
		`agreement ${agreement}${where}${caveats.join('')}`,
		freshThrough === null && 'possibly stale: not confirmed by a majority',
		why,
	].flatMap(line => line || []);
	const header = [...tableHeader, comparedAt === null ? 'hash' : `hash@${comparedAt}`];
	return [...formatTable([header, ...rows]), ...remarks, ...summary];
}

const compareViews = (one: ReplicaReport, other: ReplicaReport): number =>
	(one.epoch ?? -1) - (other.epoch ?? -1) || (one.view ?? -1) - (other.view ?? -1);
