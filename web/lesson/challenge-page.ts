import {createElement} from '../element.ts';
import {type Challenge, challenges, replayWithRules} from './challenges.ts';
import {type Control, paragraph, showSandbox, showText} from './lesson-view.ts';
import {catchUp, type Move} from './moves.ts';
import {Sandbox} from './sandbox.ts';

const contents = challenges.map(({title}, index) => ({title, href: `#challenge/${index + 1}`}));

const simplifications =
	'The page also stands in for the timeouts, drops heartbeats and retries, sends votes only to the leader, and compares the decisions itself.';

/** The reader's attempt at one challenge, with undo and redo. */
export class ChallengePage {
	readonly #index: number;
	readonly #challenge: Challenge;
	/** The first `#played` moves are shown. The rest were undone, or are the remainder of the solution. */
	#moves: readonly Move[] = [];
	#played = 0;
	#help: 'none' | 'hint' | 'solution' = 'none';
	#isRuleOn = false;

	/** `number` counts from 1. An unknown number opens the first challenge. */
	constructor(number: number) {
		this.#index = challenges[number - 1] ? number - 1 : 0;
		this.#challenge = challenges[this.#index]!;
		this.#show();
	}

	/** Redoes or undoes one move. */
	turnPage(by: 1 | -1): void {
		this.#played = Math.max(0, Math.min(this.#moves.length, this.#played + by));
		this.#isRuleOn = false;
		this.#show();
	}

	#load(moves: readonly Move[], played: number): void {
		this.#moves = moves;
		this.#played = played;
		this.#isRuleOn = false;
		this.#show();
	}

	readonly #play = (move: Move): void => {
		if (this.#help === 'solution') this.#help = 'hint';
		this.#load([...this.#moves.slice(0, this.#played), move], this.#played + 1);
	};

	readonly #toggleRule = (): void => {
		this.#isRuleOn = !this.#isRuleOn;
		this.#show();
	};

	readonly #showMoreHelp = (): void => {
		const {solution} = this.#challenge;
		this.#help = this.#help === 'none' ? 'hint' : 'solution';
		if (this.#help === 'solution' && solution.length > 0) this.#load(solution, 1);
		else this.#show();
	};

	#show(): void {
		const moves = this.#moves.slice(0, this.#played);
		if (this.#isRuleOn) {
			this.#showReplay(moves.filter(({type}) => type !== 'catchUp'));
			return;
		}

		const sandbox = new Sandbox({tampering: this.#challenge.tampering}, moves.slice(0, -1));
		const before = sandbox.trace.lastId;
		for (const move of moves.slice(-1)) sandbox.play(move);
		const failures = [...sandbox.failures].map(([id, message]) =>
			paragraph('outcome bad', `The core noticed, and stopped r${id}: “${message}”.`),
		);
		if (sandbox.conflict) this.#showSolved(sandbox, failures);
		else this.#showUnsolved(failures);
		showSandbox(sandbox, before, this.#play);
	}

	#showUnsolved(failures: readonly HTMLElement[]): void {
		const {premise, method, hint, moral, solution} = this.#challenge;
		const help = {
			none: paragraph(
				'small',
				'Act with the buttons under each replica. Deliver a dashed message, drop it (✕), or leave it waiting.',
			),
			hint: paragraph('aside', `**Hint.** ${hint}`),
			solution: paragraph(
				'aside',
				solution.length > 0 ? `**Solution:** move ${this.#played} of ${solution.length}.` : moral,
			),
		}[this.#help];
		const details = createElement(
			'details',
			{},
			createElement('summary', {}, 'What this page tampers with'),
			paragraph('small', `The consensus code is unmodified. ${method} ${simplifications}`),
		);
		const canRedo = this.#played < this.#moves.length;
		const forward: Control =
			this.#help === 'solution' && canRedo
				? {label: 'Next move →', run: () => this.turnPage(1), isPrimary: true}
				: {
						label: this.#help === 'none' ? 'Hint' : 'Solution',
						run: this.#help === 'solution' ? undefined : this.#showMoreHelp,
					};
		this.#showText(
			[
				paragraph('lead', `${premise} **Make two replicas decide different values.**`),
				...failures,
				help,
				details,
			],
			[
				{label: '← Undo', run: this.#played > 0 ? () => this.turnPage(-1) : undefined},
				{label: 'Reset', run: this.#played > 0 ? this.#reset : undefined},
				forward,
			],
		);
	}

	readonly #reset = (): void => {
		this.#help = 'none';
		this.#load([], 0);
	};

	#showSolved(sandbox: Sandbox, failures: readonly HTMLElement[]): void {
		const [first, second] = sandbox.conflict!;
		const outcome = `**You broke it.** r${first.replica} decided {${first.value}}, and r${second.replica} decided {${second.value}}.`;
		const canCompare = failures.length === 0 && first.replica !== second.replica;
		const compare = () => this.#play(catchUp(first.replica, second.replica));
		this.#showText(
			[paragraph('outcome bad', outcome), ...failures, paragraph('lead', this.#challenge.moral)],
			[
				{label: '← Undo', run: () => this.turnPage(-1)},
				{label: 'Compare logs', run: canCompare ? compare : undefined},
				{label: 'Replay, rule on', run: this.#toggleRule, isPrimary: true},
			],
		);
	}

	#showReplay(moves: readonly Move[]): void {
		const {sandbox, isExtended} = replayWithRules(moves);
		const [verdict] = sandbox.verdicts;
		const result = verdict ? `only {${verdict.value}} is decided` : 'nothing is decided';
		const extension = isExtended ? ' Your moves alone decided nothing, so more messages were delivered.' : '';
		this.#showText(
			[
				paragraph('outcome good', `**Same moves, rule on:** ${result}.${extension}`),
				paragraph('lead', this.#challenge.moral),
			],
			[
				{label: '← Rule off', run: this.#toggleRule},
				{label: 'Reset', run: this.#reset},
				{
					label: 'Next challenge',
					run: () => location.assign(contents[this.#index + 1]!.href),
					isPrimary: true,
				},
			],
		);
		showSandbox(sandbox, sandbox.trace.lastId);
	}

	#showText(body: readonly HTMLElement[], controls: readonly Control[]): void {
		const kicker = `Challenge ${this.#index + 1} of ${challenges.length}`;
		showText({contents, current: this.#index, kicker, title: this.#challenge.title, body, controls});
	}
}
