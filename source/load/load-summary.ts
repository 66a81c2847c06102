import {countOf} from '../common/text/count-of.ts';
import type {LoadReport} from './running-load.ts';

/** Describes a finished load in three lines: throughput, latency, and what went wrong. */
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
