import {integer} from '../../source/chat/model/argument-types.ts';
import {checkModel, type ModelCheckReport} from '../model-checking/model-checker.ts';
import {longScopes, quickScopes, type ScopeName, scopes} from '../model-checking/scopes.ts';
import {parseCommandLine} from './command-line.ts';

type ScopeReport = ModelCheckReport & {readonly scope: ScopeName; readonly seconds: number};

const {states: maxStates = 1_000_000, json} = parseCommandLine({
	name: 'model-check',
	description:
		'Explores every order of events on the real core, within small bounds. If an invariant is violated, prints\nthe shortest script that reproduces it and exits with code 1.',
	flags: {
		states: {
			valueName: 'N',
			type: integer(1, 10_000_000),
			description: 'visit at most N states in each scope (1000000)',
		},
		json: {description: 'print JSON'},
	},
});
const reports: ScopeReport[] = [];
for (const scope of [...quickScopes, ...longScopes]) {
	const startedAt = performance.now();
	const report = checkModel(scopes[scope], maxStates, visited =>
		process.stderr.write(`${scope}: ${visited} states\n`),
	);
	const scopeReport = {scope, seconds: (performance.now() - startedAt) / 1000, ...report};
	reports.push(scopeReport);
	if (!json) process.stdout.write(`${formatReport(scopeReport)}\n`);
	if (report.violation) break;
}

const ok = reports.every(({violation}) => violation === null);
const states = reports.reduce((sum, report) => sum + report.states, 0);
if (json) process.stdout.write(`${JSON.stringify({ok, states, scopes: reports})}\n`);
else process.stdout.write(`${reports.at(-1)?.violation?.script ?? `ok   ${states} states in total`}\n`);
process.exitCode = ok ? 0 : 1;

function formatReport({scope, states, machines, depth, isComplete, seconds, violation}: ScopeReport): string {
	const verdict = violation ? 'FAIL' : 'ok  ';
	const transitions = `${depth - 1} transitions`;
	const range = isComplete ? `complete, at most ${transitions} deep` : `to a depth of ${transitions}`;
	return `${verdict} ${scope.padEnd(13)} ${states} states of ${machines} replica states, ${range}, in ${seconds.toFixed(1)} s`;
}
