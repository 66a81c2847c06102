import type {MonitorReport} from '../../../source/chat/client/monitor-report.ts';
import {countOf} from '../../../source/common/count-of.ts';
import type {LoadReport} from '../../../source/load/running-load.ts';

export function formatLoadSummary(report: LoadReport): readonly string[] {
	const {acknowledged, requested, unknown, failed, clients, retried, seconds, throughput, viewChanges} =
		report;
	const {p50, p95, p99, max} = report.latencyMs;
	const ms = (value: number | null) => (value === null ? '-' : `${value.toFixed(1)} ms`);
	const unsent = requested - acknowledged - unknown - failed;
	return [
		`${acknowledged} of ${requested} messages acknowledged by ${countOf(clients, 'client')} in ${seconds.toFixed(2)} s: ${Math.round(throughput)} per second`,
		`latency: p50 ${ms(p50)}, p95 ${ms(p95)}, p99 ${ms(p99)}, longest ${ms(max)}`,
		`${retried} retried, ${unknown} with unknown outcome, ${failed} failed, ${unsent === 0 ? '' : `${unsent} never sent, `}${countOf(viewChanges, 'view change')}`,
	];
}

/** One line that says whether the logs agree, and which replicas were compared. */
export function formatAgreement({agreement, comparedAt, replicas}: MonitorReport): string {
	if (agreement === 'unknown') return 'logs not compared: fewer than two replicas are up and caught up';
	const compared = replicas.filter(({hashSlot}) => hashSlot === comparedAt);
	if (agreement === 'diverged')
		return `logs DIVERGED by slot ${comparedAt}: ${compared.map(({id, hash}) => `r${id} ${hash!.slice(0, 8)}`).join(', ')}`;
	const names = compared.map(({id}) => `r${id}`).join(' ');
	const others = replicas
		.filter(replica => !compared.includes(replica))
		.map(({id, state}) => `; r${id} is ${state}`);
	return `logs identical on ${names} up to slot ${comparedAt}, hash ${compared[0]!.hash!.slice(0, 8)}${others.join('')}`;
}
