import {messageOf} from '../../source/common/errors.ts';
import {createElement} from '../element.ts';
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

/** The reader's attempt at one challenge, with undo and redo. The URL always holds the current run. */
export class ChallengePage {
	readonly #index: number;
	readonly #challenge: Challenge;
	/** The first `#played` moves are shown. The rest were undone, or have yet to be watched. */
	#moves: readonly Move[] = [];
	#played = 0;
	/** Whether the reader is stepping through a finished run, such as the solution, instead of playing. */
	#isWatching = false;
	#showsHint = false;
	#isReplaying = false;

	/** `number` counts from 1, and an unknown one opens the first challenge. `run` comes from `encodeRun`. */
	constructor(number: number, run: string) {
		this.#index = challenges[number - 1] ? number - 1 : 0;
		this.#challenge = challenges[this.#index]!;
		let problem = '';
		try {
			this.#moves = decodeRun(this.#challenge, run);
		} catch (error) {
			problem = `${messageOf(error)} The challenge starts afresh.`;
		}

		this.#played = this.#moves.length;
		this.#show(problem);
	}

	/** Redoes or undoes one move. */
	turnPage(by: 1 | -1): void {
		this.#load(this.#moves, Math.max(0, Math.min(this.#moves.length, this.#played + by)), this.#isWatching);
	}

	#load(moves: readonly Move[], played: number, isWatching = false): void {
		this.#moves = moves;
		this.#played = played;
		this.#isWatching = isWatching;
		this.#isReplaying = false;
		this.#show();
	}

	readonly #play = (move: Move): void =>
		this.#load([...this.#moves.slice(0, this.#played), move], this.#played + 1);

	readonly #reset = (): void => {
		this.#showsHint = false;
		this.#load([], 0);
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
		const moves = this.#moves.slice(0, this.#played);
		if (this.#isReplaying) this.#showReplay(moves);
		else this.#showRun(moves, problem);
		const run = encodeRun(this.#isWatching ? this.#moves : moves);
		const address = contents[this.#index]!.href + (run && `/${run}`);
		if (location.hash !== address) history.replaceState(null, '', address);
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
		showSandbox(sandbox, {highlightAfter, game: {offered, play: this.#play}});
	}

	#showOpen(sandbox: Sandbox, notices: readonly HTMLElement[]): void {
		const {premise, goal, method} = this.#challenge;
		const details = createElement(
			'details',
			{},
			createElement('summary', {}, 'What this page tampers with'),
			paragraph('small', `The consensus code is unmodified. ${method} ${simplifications}`),
		);
		this.#showText(
			[...notices, paragraph('lead', `${premise} **${goals[goal]}**`), this.#adviceFor(sandbox), details],
			[
				{label: '← Undo', run: this.#played > 0 ? () => this.turnPage(-1) : undefined},
				{label: 'Reset', run: this.#played > 0 ? this.#reset : undefined},
				this.#helpControl(),
			],
		);
	}

	#adviceFor({choices, proposingViews}: Sandbox): HTMLElement {
		const {goal, hint} = this.#challenge;
		if (this.#isWatching) return paragraph('aside', `Move ${this.#played} of ${this.#moves.length}.`);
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

	#helpControl(): Control {
		if (this.#isWatching && this.#played < this.#moves.length)
			return {label: 'Next move →', run: () => this.turnPage(1), isPrimary: true};
		if (this.#showsHint) return {label: 'Solution', run: () => this.#load(this.#challenge.solution, 1, true)};
		return {label: 'Hint', run: this.#showHint};
	}

	#showWon(sandbox: Sandbox, offered: readonly Move[], notices: readonly HTMLElement[]): void {
		const {goal, moral} = this.#challenge;
		const outcome =
			goal === 'stall'
				? `**You stalled it.** ${stalledViews} views have had a proposal, and nothing is chosen.`
				: `**You broke it.**\n${describeKnowledge(sandbox)}`;
		const comparison = offered.find(({type}) => type === 'catchUp');
		const button = (label: string, onclick: HTMLElement['onclick']) =>
			createElement('button', {onclick}, label);
		const extras = createElement(
			'div',
			{className: 'small'},
			button('Copy link', copyAddress),
			button('Watch again', () => this.#load(this.#moves, 1, true)),
			comparison ? button('Compare logs', () => this.#play(comparison)) : '',
		);
		this.#showText(
			[paragraph('outcome bad', outcome), ...notices, paragraph('lead', moral), extras],
			[
				{label: '← Undo', run: () => this.turnPage(-1)},
				{label: 'Reset', run: this.#reset},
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
				{label: '← Your run', run: this.#toggleReplay},
				{label: 'Reset', run: this.#reset},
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
