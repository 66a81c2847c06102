import {messageOf} from '../../../source/common/errors.ts';
import {countOf} from '../../../source/common/text/count-of.ts';
import {createElement} from '../../element.ts';
import {KeptRuns} from '../kept-runs.ts';
import {
	type Challenge,
	challenges,
	describeKnowledge,
	isWon,
	maxMoves,
	offeredMoves,
	replayWithRules,
	stalledViews,
} from './challenges.ts';
import {type Control, paragraph, showSandbox, showText} from './lesson-view.ts';
import type {Move} from './moves.ts';
import {decodeRun, encodeRun} from './run-address.ts';
import {Sandbox} from './sandbox.ts';

const contents = challenges.map(({title}, index) => ({title, href: `#challenge/${index + 1}`}));

const simplifications =
	'The page also stands in for the timeouts, drops heartbeats and retries, sends votes only to the leader, and watches every replica to tell what is chosen.';

const goals: Readonly<Record<Challenge['goal'], string>> = {
	break: 'Get two values chosen, or make two replicas learn different ones.',
	stall: `Let the leaders of ${stalledViews} views, one after the other, gather promises and propose, with nothing chosen.`,
};

/** The first `played` moves are shown. The rest were undone, or have yet to be watched. */
type Run = {readonly moves: readonly Move[]; readonly played: number};

const playedMoves = ({moves, played}: Run): readonly Move[] => moves.slice(0, played);

const disclosure = (summary: string, content: HTMLElement): HTMLDetailsElement =>
	createElement('details', {}, createElement('summary', {}, summary), content);

/**
 * The reader's attempt at one challenge, with undo and redo. The URL always holds the reader's own run, and a
 * run that is replaced stays on a list.
 */
export class ChallengePage {
	readonly #index: number;
	readonly #challenge: Challenge;
	readonly #kept: KeptRuns;
	#own: Run = {moves: [], played: 0};
	/** A finished run, such as the solution, that the reader is stepping through instead of playing. */
	#watched: Run | undefined;
	#showsHint = false;
	#isReplaying = false;

	/**
	 * `number` counts from 1, and an unknown one opens the first challenge. `run` comes from `encodeRun`;
	 * without one, the reader's last run continues.
	 */
	constructor(number: number, run: string) {
		this.#index = challenges[number - 1] ? number - 1 : 0;
		this.#challenge = challenges[this.#index]!;
		this.#kept = new KeptRuns(`challenge ${this.#index + 1}`);
		let problem = '';
		try {
			const moves = decodeRun(this.#challenge, run || (this.#kept.current?.href.split('/')[2] ?? ''));
			this.#own = {moves, played: moves.length};
		} catch (error) {
			problem = `${messageOf(error)} The challenge starts afresh.`;
		}

		this.#show(problem);
	}

	/** Redoes or undoes one move. */
	turnPage(by: 1 | -1): void {
		const {moves, played} = this.#shown;
		const run = {moves, played: Math.max(0, Math.min(moves.length, played + by))};
		if (this.#watched) this.#load(this.#own, run);
		else this.#load(run);
	}

	get #shown(): Run {
		return this.#watched ?? this.#own;
	}

	#load(own: Run, watched?: Run): void {
		this.#own = own;
		this.#watched = watched;
		this.#isReplaying = false;
		this.#show();
	}

	#watch(moves: readonly Move[]): void {
		this.#load(this.#own, {moves, played: 1});
	}

	/** Extends the run that is shown. One that is only watched never becomes the reader's own. */
	readonly #play = (move: Move): void => {
		const run = {moves: [...playedMoves(this.#shown), move], played: this.#shown.played + 1};
		if (this.#watched) this.#load(this.#own, run);
		else this.#load(run);
	};

	readonly #reset = (): void => {
		this.#showsHint = false;
		this.#load({moves: [], played: 0});
	};

	readonly #toggleReplay = (): void => {
		this.#isReplaying = !this.#isReplaying;
		this.#show();
	};

	readonly #showHint = (): void => {
		this.#showsHint = true;
		this.#show();
	};

	/** `problem` explains why the run in the URL was rejected. */
	#show(problem = ''): void {
		this.#keepOwnRun();
		const moves = playedMoves(this.#shown);
		if (this.#isReplaying) this.#showReplay(moves);
		else this.#showRun(moves, problem);
	}

	#keepOwnRun(): void {
		const run = encodeRun(playedMoves(this.#own));
		const href = contents[this.#index]!.href + (run && `/${run}`);
		this.#kept.keep({href, label: countOf(this.#own.played, 'move'), moves: run && `${run}-`});
		if (location.hash !== href) history.replaceState(null, '', href);
	}

	#showRun(moves: readonly Move[], problem: string): void {
		const sandbox = new Sandbox({tampering: this.#challenge.tampering}, moves.slice(0, -1));
		const highlightAfter = sandbox.trace.lastId;
		for (const move of moves.slice(-1)) sandbox.play(move);
		const offered = offeredMoves(this.#challenge, sandbox);
		const notices = [
			problem,
			moves.length < maxMoves ? '' : `A run has at most ${maxMoves} moves. Undo some, or reset.`,
			...[...sandbox.failures].map(([id, message]) => `The core noticed, and stopped r${id}: “${message}”.`),
		].flatMap(text => (text ? paragraph('outcome bad', text) : []));
		if (isWon(this.#challenge, sandbox)) this.#showWon(sandbox, offered, notices);
		else this.#showOpen(sandbox, notices);
		showSandbox(sandbox, {highlightAfter, game: {offered, play: this.#watched ? undefined : this.#play}});
	}

	#showOpen(sandbox: Sandbox, notices: readonly HTMLElement[]): void {
		const {premise, goal, method} = this.#challenge;
		const details = disclosure(
			'What this page tampers with',
			paragraph('small', `The consensus code is unmodified. ${method} ${simplifications}`),
		);
		const lead = paragraph('lead', `${premise} **${goals[goal]}**`);
		const advice = this.#adviceFor(sandbox);
		this.#showText(
			[...notices, lead, ...this.#earlierRuns(), advice, details],
			[
				{label: '← Undo', run: this.#shown.played > 0 ? () => this.turnPage(-1) : undefined},
				this.#leaveControl(),
				this.#helpControl(),
			],
		);
		if (this.#showsHint) advice.scrollIntoView({block: 'nearest'});
	}

	/** Lists the runs that were replaced. The list is open while there is no run, as after a reset. */
	#earlierRuns(): readonly HTMLElement[] {
		// The moves that can be redone still belong to the current run.
		const whole = `${encodeRun(this.#own.moves)}-`;
		const items = this.#kept.earlier
			.filter(({moves}) => !whole.startsWith(moves))
			.map(({href, label}) => createElement('li', {}, createElement('a', {href}, label)));
		if (items.length === 0) return [];
		const details = disclosure('Earlier runs', createElement('ul', {className: 'small'}, ...items));
		details.open = this.#shown.played === 0;
		return [details];
	}

	#adviceFor({choices, proposingViews}: Sandbox): HTMLElement {
		const {goal, hint} = this.#challenge;
		if (this.#watched)
			return paragraph('aside', `Move ${this.#watched.played} of ${this.#watched.moves.length}.`);
		const [choice] = choices.all;
		if (goal === 'stall' && choice)
			return paragraph('aside', `{${choice.value}} is chosen, and will stay chosen. Undo, or reset.`);
		if (this.#showsHint) return paragraph('aside', `**Hint.** ${hint}`);
		if (goal === 'stall' && proposingViews.size > 0)
			return paragraph('aside', `Views with a proposal so far: ${proposingViews.size} of ${stalledViews}.`);
		return paragraph(
			'small',
			'A replica can propose, start a view or restart. Deliver a dashed message, drop it (✕), or leave it waiting.',
		);
	}

	#leaveControl(): Control {
		if (this.#watched) return {label: 'Your run', run: () => this.#load(this.#own)};
		return {label: 'Reset', run: this.#own.played > 0 ? this.#reset : undefined};
	}

	#helpControl(): Control {
		if (this.#watched && this.#watched.played < this.#watched.moves.length)
			return {label: 'Next move →', run: () => this.turnPage(1), isPrimary: true};
		if (this.#showsHint) return {label: 'Solution', run: () => this.#watch(this.#challenge.solution)};
		return {label: 'Hint', run: this.#showHint};
	}

	#showWon(sandbox: Sandbox, offered: readonly Move[], notices: readonly HTMLElement[]): void {
		const {goal, moral} = this.#challenge;
		const outcome =
			goal === 'stall'
				? `**${this.#watched ? 'This run stalls it' : 'You stalled it'}.** ${stalledViews} views have had a proposal, and nothing is chosen.`
				: `**${this.#watched ? 'This run breaks it' : 'You broke it'}.**\n${describeKnowledge(sandbox)}`;
		const comparison = offered.find(({type}) => type === 'catchUp');
		const button = (label: string, onclick: HTMLElement['onclick']) =>
			createElement('button', {onclick}, label);
		const extras = createElement(
			'div',
			{className: 'small'},
			// The address holds the reader's own run, not the one being watched.
			this.#watched ? '' : button('Copy link', copyAddress),
			button('Watch again', () => this.#watch(playedMoves(this.#shown))),
			comparison ? button('Compare logs', () => this.#play(comparison)) : '',
		);
		this.#showText(
			[
				paragraph('outcome bad', outcome),
				...notices,
				paragraph('lead', moral),
				extras,
				...this.#earlierRuns(),
			],
			[
				{label: '← Undo', run: () => this.turnPage(-1)},
				this.#leaveControl(),
				{
					label: goal === 'stall' ? 'Leave it alone' : 'Replay, rule on',
					run: this.#toggleReplay,
					isPrimary: true,
				},
			],
		);
	}

	#showReplay(moves: readonly Move[]): void {
		const {goal, defence} = this.#challenge;
		const {sandbox, isExtended} = replayWithRules(moves);
		const extension = isExtended ? '\nYour moves alone chose nothing, so more messages were delivered.' : '';
		const outcome =
			goal === 'stall'
				? `**Left alone:**\n${describeKnowledge(sandbox)}`
				: `**Same moves, rule on:**\n${describeKnowledge(sandbox)}${extension}`;
		const next = contents[this.#index + 1];
		this.#showText(
			[paragraph('outcome good', outcome), paragraph('lead', defence)],
			[
				{label: this.#watched ? '← Back' : '← Your run', run: this.#toggleReplay},
				this.#leaveControl(),
				{
					label: next ? 'Next challenge' : 'The real chat',
					run: () => location.assign(next?.href ?? '#chat'),
					isPrimary: true,
				},
			],
		);
		showSandbox(sandbox, {highlightAfter: sandbox.trace.lastId});
	}

	#showText(body: readonly HTMLElement[], controls: readonly Control[]): void {
		const kicker = `Challenge ${this.#index + 1} of ${challenges.length}`;
		showText({contents, current: this.#index, kicker, title: this.#challenge.title, body, controls});
	}
}

/** Copies the URL to the clipboard, and reports the result on the button that was clicked. */
async function copyAddress({target}: Event): Promise<void> {
	const button = target as HTMLElement;
	try {
		await navigator.clipboard.writeText(location.href);
		button.textContent = 'Link copied';
	} catch {
		button.textContent = 'Copy it from the address bar';
	}
}
