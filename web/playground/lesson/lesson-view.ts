import type {ReplicaId} from '../../../source/consensus/index.ts';
import {createElement, find} from '../../element.ts';
import {Diagram, type DiagramAction, type Lane, renderPhrase} from '../diagram/diagram.ts';
import type {Phrase} from '../diagram/trace.ts';
import type {Move} from './moves.ts';
import type {Sandbox} from './sandbox.ts';
import type {Term} from './story.ts';

const diagram = new Diagram();
const symbols: Partial<Record<Move['type'], string>> = {deliver: '✓', drop: '✕', restart: '↻'};

/** Renders text in which `**term**` is bold, `{A}` is a value's badge and `[title](url)` is a link. */
function renderProse(text: string): ReadonlyArray<Node | string> {
	return text.split(/(\*\*.+?\*\*|\{.+?\}|\[.+?\]\(.+?\))/).flatMap(part => {
		if (part.startsWith('**')) return createElement('strong', {}, part.slice(2, -2));
		const [, title, href] = /^\[(.+)\]\((.+)\)$/.exec(part) ?? [];
		if (title && href) return createElement('a', {href}, title);
		return part.startsWith('{') ? renderPhrase([{value: part.slice(1, -1)}]) : part;
	});
}

export const paragraph = (className: string, text: string): HTMLElement =>
	createElement('p', {className}, ...renderProse(text));

/** A button below the text. It is disabled if it has nothing to run. */
export type Control = {
	readonly label: string;
	readonly run: (() => void) | undefined;
	readonly isPrimary?: boolean;
};

type LessonText = {
	/** Links to all chapters or challenges. `current` is the index of the one being shown, or -1. */
	readonly contents: ReadonlyArray<{readonly title: string; readonly href: string}>;
	readonly current: number;
	/** The small line above the title. */
	readonly kicker: string;
	readonly title: string;
	readonly body: readonly HTMLElement[];
	readonly controls: readonly Control[];
};

/**
 * Renders the contents, text and buttons, keeping the keyboard focus on the same button, or else on the text.
 */
export function showText({contents, current, kicker, title, body, controls}: LessonText): void {
	const focused = document.activeElement;
	const links = contents.map((entry, index) =>
		createElement(
			'a',
			{...entry, ariaCurrent: index === current ? 'page' : null},
			createElement('span', {className: 'number'}, `${index + 1}`),
			' ',
			createElement('span', {className: 'title'}, entry.title),
		),
	);
	document.title = `${title} · Break Paxos`;
	find('#contents').replaceChildren(...links);
	const caption = find('#caption');
	caption.replaceChildren(paragraph('kicker', kicker), createElement('h2', {}, title), ...body);
	caption.scrollTop = 0;

	const row = find('#controls');
	const place = [...row.children].indexOf(focused!);
	const buttons = controls.map(control =>
		createElement(
			'button',
			{
				className: control.isPrimary ? 'primary' : '',
				disabled: !control.run,
				onclick: () => control.run?.(),
			},
			control.label,
		),
	);
	row.replaceChildren(...buttons);
	if (!focused || focused.isConnected) return;
	const heir = controls[place];
	// A second Enter must not undo what the reader has done.
	const isFit = heir?.run && (heir.label !== 'Reset' || focused.textContent === 'Reset');
	(isFit ? buttons[place]! : caption).focus();
}

type SandboxDisplay = {
	/** The rows after this one are highlighted. */
	readonly highlightAfter: number;
	/** The terms that the replicas' cards must not use, because the story has yet to explain them. */
	readonly unexplained?: readonly Term[];
	/**
	 * The moves that become buttons, if they can be played. Kinds of messages for which none is offered are not
	 * drawn.
	 */
	readonly game?: {readonly offered: readonly Move[]; readonly play: ((move: Move) => void) | undefined};
};

export function showSandbox(
	sandbox: Sandbox,
	{highlightAfter, unexplained = [], game}: SandboxDisplay,
): void {
	const offered = game?.offered ?? [];
	const actionOf = (move: Move): DiagramAction => ({
		label: labelOf(sandbox, move),
		symbol: symbols[move.type],
		run: () => game!.play!(move),
	});
	const inFlight = sandbox.inFlight
		.filter(({selector}) => !game || offered.some(move => 'kind' in move && move.kind === selector.kind))
		.map(({from, to, sentAfter, label, selector}) => {
			const types = game?.play ? (['deliver', 'drop'] as const) : [];
			return {from, to, sentAfter, label, actions: types.map(type => actionOf({type, ...selector}))};
		});
	diagram.show({
		lanes: sandbox.ids.map(id => ({
			...laneOf(sandbox, id, unexplained),
			actions: offered.filter(move => game?.play && 'replica' in move && move.replica === id).map(actionOf),
		})),
		rows: sandbox.trace.rows,
		// The newest messages come first, next to the move that sent them.
		inFlight: inFlight.toSorted((one, other) => other.sentAfter - one.sentAfter),
		highlightAfter,
	});
}

function labelOf(sandbox: Sandbox, move: Move): string {
	if (move.type === 'propose') return `Propose ${move.value}`;
	if (move.type === 'elect') return `Start view ${sandbox.nextViewOf(move.replica)}`;
	return move.type[0]!.toUpperCase() + move.type.slice(1);
}

function laneOf(sandbox: Sandbox, id: ReplicaId, unexplained: readonly Term[]): Omit<Lane, 'actions'> {
	const isDown = sandbox.isDown(id);
	if (sandbox.ids.length === 1) return {role: isDown ? 'down' : 'server', isDown, facts: []};
	const {role, view} = sandbox.core(id).status();
	const slots = Array.from({length: sandbox.slots}, (_, index) => index + 1);
	const badges = (valueIn: (slot: number) => string | undefined): Phrase =>
		slots.flatMap(slot => {
			const value = valueIn(slot);
			// Keep the slots on one line, because only their order tells them apart.
			return [slot === 1 ? ' ' : '\u00a0', value ? {value} : '–'];
		});
	const showsViews = !unexplained.includes('view');
	const only = showsViews && slots.length === 1 ? sandbox.accepted(id, 1) : undefined;
	const accepted = [
		'accepted',
		...badges(slot => sandbox.accepted(id, slot)?.value),
		only ? ` view\u00a0${only.view}` : '',
	];
	const learned = ['learned', ...badges(slot => sandbox.learned(id, slot))];
	const facts = [
		...(showsViews ? [[`promised view ${view}`]] : []),
		accepted,
		...(unexplained.includes('learned') ? [] : [learned]),
	];
	return {role: isDown ? 'down' : role, isDown, facts};
}
