import {UsageError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {requireDurableStorage} from '../../source/common/platform.ts';
import {suggestion} from '../../source/common/text/suggestion.ts';
import {runScenario, type ScenarioResult} from '../../source/demo/harness/runner.ts';
import {scenarios} from '../../source/demo/index.ts';
import {type TourStop, tour} from '../../source/demo/tour.ts';
import type {Paragraph} from '../../source/screen/demo-content.ts';
import {wrapText} from '../../source/screen/text/text-rows.ts';
import {type Flags, flagVariables} from '../arguments/flags.ts';
import {isTerminal, log, printJson, printLines} from '../output.ts';
import {shutdownSignal} from '../shutdown.ts';
import {openDemoScreen} from '../tui/open-tui.ts';

type Verdict = ScenarioResult & Pick<TourStop, 'title'>;

/**
 * `paxos-chat demo [SCENARIO[:ROUNDS]…]`: runs each scenario on its own cluster. The default is the
 * assignment's four cases plus recovery. `--watch` presents them in the TUI.
 */
export async function demo(args: readonly string[], flags: Flags): Promise<number> {
	requireDurableStorage();
	if (flags.watch && !isTerminal())
		throw new UsageError('--watch needs a terminal: omit it to log the progress instead');
	// The processes of a scenario must not inherit variables that select another cluster.
	for (const variable of Object.values(flagVariables)) delete process.env[variable];
	const selected = args.length === 0 ? tour : args.map(parseScenario);
	const quit = new AbortController();
	const {signal} = quit;
	// Without a shutdown listener, a signal would exit the process before the cleanup.
	const onShutdown = () => quit.abort(shutdownSignal.reason);
	shutdownSignal.addEventListener('abort', onShutdown, {once: true});
	const onQuit = () => quit.abort(exitCodes.interrupted);
	const screen = flags.watch ? await openDemoScreen(flags, {signal, onQuit}) : null;
	const results: Verdict[] = [];
	try {
		for (const [index, {title, scenario, repetitions}] of selected.entries()) {
			const {name, description} = scenario;
			const logLine = screen?.log ?? log;
			screen?.begin(selected.length === 1 ? title : `${index + 1} of ${selected.length}: ${title}`);
			if (title !== name) logLine(title);
			logLine(`${name}: ${description} (${scenario.repetitions.unit}: ${repetitions})`);
			const options = {log: logLine, signal, ...(screen !== null && {presenter: screen})};
			const result = await runScenario(scenario, repetitions, options);
			if (signal.aborted) break;
			results.push({...result, title});
			logLine(`${name}: ${result.outcome} after ${result.durationSeconds} s`);
			await screen?.present(verdictOf(result, description));
		}
	} finally {
		await screen?.close();
		if (!flags.json) printLines(formatVerdicts(results));
	}

	const ok = results.length === selected.length && results.every(isOk);
	if (flags.json) printJson({ok, scenarios: results.map(toJson)});
	return signal.aborted ? (signal.reason as number) : Number(!ok);
}

function parseScenario(text: string): TourStop {
	const [name = '', count, ...more] = text.split(':');
	const scenario = scenarios.find(candidate => candidate.name === name);
	if (scenario === undefined) {
		const names = scenarios.map(({name}) => name);
		throw new UsageError(
			`unknown scenario ${JSON.stringify(name)}${suggestion(name, names)}; scenarios: ${names.join(', ')}`,
		);
	}

	const repetitions =
		count === undefined ? scenario.repetitions.defaultCount : Number(/^\d{1,6}$/.test(count) ? count : 0);
	if (repetitions < 1 || more.length > 0)
		throw new UsageError(
			`${text}: expected a positive number after the colon: ${scenario.repetitions.unit} (${scenario.repetitions.defaultCount})`,
		);
	return {title: name, scenario, repetitions};
}

const isOk = ({outcome}: ScenarioResult): boolean => outcome === 'PASS';

/** Summarizes a scenario for the audience: what it demonstrated, what was observed and what was checked. */
function verdictOf(result: ScenarioResult, description: string): readonly Paragraph[] {
	const {outcome, seen, phases} = result;
	const acknowledged = phases.reduce((sum, {facts}) => sum + facts.acknowledged, 0);
	const checked = `All ${acknowledged} acknowledged messages are in the log, exactly once and at the acknowledged position. The logs of all running replicas are identical.`;
	return [
		{label: outcome, tone: isOk(result) ? 'good' : 'bad', text: description},
		{label: 'SEEN', tone: 'accent', text: seen},
		...(outcome === 'PASS' ? [{label: 'CHECKED', tone: 'accent', text: checked} as const] : []),
	];
}

const outcomeWidth = 11;
const lineWidth = 80;

/** Lists the outcomes. A stop of the tour goes by its title, with what was seen below it. */
export function formatVerdicts(
	results: ReadonlyArray<Pick<Verdict, 'title' | 'scenario' | 'outcome' | 'seen' | 'directory'>>,
): readonly string[] {
	const kept = results.flatMap(({scenario, directory}) =>
		directory === null ? [] : [`${scenario}: logs, journals and histories are in ${directory}`],
	);
	const verdicts = results.flatMap(({title, scenario, outcome, seen}) => {
		const lines =
			title === scenario ? [`${scenario}: ${seen}`] : [title, ...wrapText(seen, lineWidth - outcomeWidth)];
		return lines.map((line, index) => (index === 0 ? outcome : '').padEnd(outcomeWidth) + line.trimEnd());
	});
	return [...kept, ...verdicts];
}

/** Converts a result to the form that `--json` prints, which docs/json.md describes. */
function toJson(result: ScenarioResult) {
	const {scenario, outcome, seen, phases, durationSeconds, directory} = result;
	return {scenario, ok: isOk(result), outcome, seen, phases, seconds: durationSeconds, directory};
}
