import {createElement, find, setHidden} from '../../element.ts';
import {type Arrow, noOpName, type Phrase, plainTextOf, type TraceRow} from './trace.ts';

/** A button in the diagram. `symbol` replaces the label where space is short. */
export type DiagramAction = {
	readonly label: string;
	readonly symbol?: string | undefined;
	readonly run: () => void;
};

/** A replica's current state and action buttons, shown above its lifeline. */
export type Lane = {
	readonly role: string;
	readonly isDown: boolean;
	readonly facts: readonly Phrase[];
	readonly actions: readonly DiagramAction[];
};

export type DiagramContent = {
	/** Indexed by replica id. */
	readonly lanes: readonly Lane[];
	readonly rows: readonly TraceRow[];
	/** Messages that have not arrived, drawn dashed below the history. */
	readonly inFlight: ReadonlyArray<Arrow & {readonly actions: readonly DiagramAction[]}>;
	/** Rows with a higher id, and the messages sent from them, are highlighted and animated. */
	readonly highlightAfter?: number;
};

/** The number of `colour-N` classes in the style sheet. */
const colourCount = 6;

/** How many of the latest highlighted rows stay in view, however many messages are in flight. */
const maxPinnedRows = 4;

/** Returns the CSS class that colours a value. Consecutive letters get different colours. */
function colourOf(value: string): string {
	if (value === noOpName) return 'colour-none';
	const sum = [...value].reduce((total, character) => total + character.codePointAt(0)!, 0);
	return `colour-${sum % colourCount}`;
}

export const renderPhrase = (phrase: Phrase): ReadonlyArray<Node | string> =>
	phrase.map(part =>
		typeof part === 'string'
			? part
			: createElement('span', {className: `value ${colourOf(part.value)}`}, part.value),
	);

function colourOfFirstValue(phrases: readonly Phrase[]): string {
	const part = phrases.flat().find(each => typeof each !== 'string');
	return part ? colourOf(part.value) : 'colour-none';
}

function createShape(tag: 'g' | 'path', attributes: Readonly<Record<string, string>>): SVGElement {
	const shape = document.createElementNS('http://www.w3.org/2000/svg', tag);
	for (const [name, value] of Object.entries(attributes)) shape.setAttribute(name, value);
	return shape;
}

/**
 * A space-time diagram (Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978),
 * with time running down. The labels are an HTML list, so they wrap, zoom and work with screen readers. The
 * lifelines and arrows are an SVG that is fitted to the list after layout.
 */
export class Diagram {
	readonly #element = find('#diagram');
	readonly #list = find('#diagram ol');
	readonly #svg = find('#diagram svg');
	readonly #more = find('#more button');
	#content: DiagramContent = {lanes: [], rows: [], inFlight: []};
	/** The content that each part of the diagram was last rendered from, as JSON. */
	readonly #rendered = new Map<HTMLElement, string>();

	constructor() {
		new ResizeObserver(() => this.#drawLines()).observe(this.#element);
		this.#element.onscroll = () => this.#countHiddenMessages();
		this.#more.onclick = () => this.#element.scrollTo({top: this.#element.scrollHeight});
	}

	/**
	 * Shows `content`, scrolled to the latest event. Unchanged parts keep their elements, so clicks and focus
	 * survive.
	 */
	show(content: DiagramContent): void {
		const {lanes, rows, inFlight, highlightAfter} = content;
		const focusedName = this.#element.querySelector(':focus')?.ariaLabel;
		this.#content = content;
		this.#element.style.setProperty('--lanes', `${lanes.length}`);
		const changes = [
			this.#update(find('#lanes'), lanes, () => lanes.map(renderLane)),
			this.#update(
				find('#lane-actions'),
				lanes.map(({actions}) => actions),
				() => lanes.map((_, id) => this.#renderLaneActions(id)),
			),
			this.#update(this.#list, [rows, inFlight, highlightAfter], () => this.#renderRows()),
		];
		if (!changes.includes(true)) return;
		this.#drawLines();
		if (!focusedName || this.#element.contains(document.activeElement)) return;
		const buttons = [...this.#element.querySelectorAll('button')];
		const next = buttons.find(({ariaLabel}) => ariaLabel === focusedName) ?? this.#element;
		next.focus({preventScroll: true});
	}

	/** Renders the children of `parent` again if `data` has changed. Returns whether it had. */
	#update(parent: HTMLElement, data: unknown, render: () => readonly HTMLElement[]): boolean {
		const json = JSON.stringify(data);
		if (this.#rendered.get(parent) === json) return false;
		this.#rendered.set(parent, json);
		parent.replaceChildren(...render());
		return true;
	}

	/**
	 * Renders a replica's buttons. They outlast updates, so each looks up its current action when it is
	 * clicked.
	 */
	#renderLaneActions(id: number): HTMLElement {
		const current = () => this.#content.lanes[id]!.actions;
		return createElement(
			'div',
			{className: 'lane-buttons'},
			...renderButtons(current, label => `r${id}: ${label}`),
		);
	}

	#renderRows(): readonly HTMLElement[] {
		const {rows, inFlight, highlightAfter = Number.POSITIVE_INFINITY} = this.#content;
		const highlight = (item: HTMLElement, position: number) => {
			if (position <= highlightAfter) return item;
			item.classList.add('new');
			item.style.setProperty('--order', `${position - highlightAfter - 1}`);
			return item;
		};
		const history = rows.map(row => highlight(renderRow(row), row.id));
		const pending = inFlight.map((arrow, index) => {
			const item = renderArrow(arrow, 'in-flight');
			const name = `${arrow.label.map(plainTextOf).join(', ')}, r${arrow.from} to r${arrow.to}`;
			const current = () => this.#content.inFlight[index]!.actions;
			const buttons = renderButtons(current, label => `${label} ${name}`);
			if (buttons.length > 0) item.append(createElement('div', {className: 'buttons'}, ...buttons));
			return arrow.sentAfter > highlightAfter ? highlight(item, arrow.sentAfter + 1) : item;
		});
		return [...history, ...pending];
	}

	/** Fits the lifelines and arrows to the rows, in CSS pixels from the top left of the list. */
	#drawLines(): void {
		const {lanes, rows, inFlight} = this.#content;
		const items = [...this.#list.children] as HTMLElement[];
		const em = Number.parseFloat(getComputedStyle(this.#list).fontSize);
		const laneWidth = this.#list.clientWidth / lanes.length;
		const xOf = (id: number) => (id + 0.5) * laneWidth;
		const bottoms = items.map(({offsetTop, offsetHeight}) => offsetTop + offsetHeight);
		const middles = items.map(({offsetTop, offsetHeight}) => offsetTop + offsetHeight / 2);

		const lifelines = lanes.flatMap(({isDown}, id) => {
			const changes = rows.flatMap((row, index) =>
				row.type === 'note' && row.replica === id && (row.tone === 'down' || row.tone === 'up')
					? {y: middles[index]!, wasDown: row.tone === 'up' && isDownBefore(rows, index, id)}
					: [],
			);
			const ends = [...changes, {y: this.#list.offsetHeight, wasDown: isDown}];
			return ends.map(({y, wasDown}, index) =>
				createShape('path', {
					class: wasDown ? 'lifeline down' : 'lifeline',
					d: `M${xOf(id)} ${ends[index - 1]?.y ?? 0}V${y}`,
				}),
			);
		});

		const arrows = [...rows, ...inFlight.map(arrow => ({...arrow, type: 'in-flight' as const}))];
		const shapes = arrows.flatMap((arrow, index) => {
			if (arrow.type === 'note' || arrow.type === 'chosen') return [];
			const previous = arrow.sentAfter - (rows[0]?.id ?? 1);
			// A vote leaves from the note of its replica, not from the choice that it completes.
			const origin = rows[previous]?.type === 'chosen' ? previous - 1 : previous;
			const start = {x: xOf(arrow.from), y: (rows[origin]?.type === 'note' ? middles : bottoms)[origin] ?? 0};
			const end = {x: xOf(arrow.to), y: bottoms[index]! - 0.45 * em};
			const item = items[index]!;
			const isNew = item.classList.contains('new');
			const group = createShape('g', {
				class: `${arrow.type} ${colourOfFirstValue(arrow.label)} ${isNew ? 'new' : ''}`,
			});
			group.style.setProperty('--order', item.style.getPropertyValue('--order'));
			group.append(...arrowShapes(start, end, {em, laneWidth, isLost: arrow.type === 'lost'}));
			return group;
		});
		this.#svg.replaceChildren(...lifelines, ...shapes);
		this.#scrollToLatest();
	}

	/** Scrolls as far down as possible without letting the messages in flight push the latest event out. */
	#scrollToLatest(): void {
		const history = [...this.#list.children].slice(0, this.#content.rows.length) as HTMLElement[];
		const last = history.at(-1);
		const first = history.slice(-maxPinnedRows).find(item => item.classList.contains('new')) ?? last;
		const height = this.#element.clientHeight - find('#replica-cards').offsetHeight;
		const lastBottom = last ? last.offsetTop + last.offsetHeight : 0;
		this.#element.scrollTop = Math.max(first?.offsetTop ?? 0, lastBottom - height);
		this.#countHiddenMessages();
	}

	/** Tells the reader how many messages in flight are below the visible part of the diagram. */
	#countHiddenMessages(): void {
		const {bottom} = this.#element.getBoundingClientRect();
		const labels = [...this.#list.querySelectorAll('.in-flight .label')];
		const count = labels.filter(label => label.getBoundingClientRect().bottom > bottom).length;
		setHidden(this.#more, count === 0, this.#element);
		this.#more.textContent = `${count} more in flight ↓`;
	}
}

/** Whether a replica that starts in row `index` was down until then, rather than restarted in one step. */
function isDownBefore(rows: readonly TraceRow[], index: number, id: number): boolean {
	const previous = rows.slice(0, index).findLast(row => row.type === 'note' && row.replica === id);
	return previous?.type === 'note' && previous.tone === 'down';
}

type Point = {readonly x: number; readonly y: number};

/**
 * Returns the shaft and tip of an arrow. The shaft bends into the horizontal, so that its label can sit on
 * top.
 */
function arrowShapes(
	start: Point,
	end: Point,
	{em, laneWidth, isLost}: {readonly em: number; readonly laneWidth: number; readonly isLost: boolean},
): readonly SVGElement[] {
	const direction = Math.sign(end.x - start.x);
	const bend = direction * Math.max(em, Math.min(Math.abs(end.x - start.x) - 14 * em, laneWidth));
	const tip = end.x - direction * (isLost ? em : 2);
	const size = 0.33 * em;
	const shaft = `M${start.x} ${start.y}Q${start.x + bend / 4} ${end.y} ${start.x + bend} ${end.y}H${tip - direction * size}`;
	const head = isLost
		? `M${tip - size} ${end.y - size}l${2 * size} ${2 * size}m0 ${-2 * size}l${-2 * size} ${2 * size}`
		: `M${tip} ${end.y}l${-2 * direction * size} ${-size}v${2 * size}z`;
	return [createShape('path', {class: 'shaft', d: shaft}), createShape('path', {class: 'tip', d: head})];
}

const forScreenReaders = (text: string) => createElement('span', {className: 'visually-hidden'}, text);

function renderLane({role, facts}: Lane, id: number): HTMLElement {
	const name = createElement('div', {className: 'name'}, createElement('b', {}, `r${id}`), ` ${role}`);
	const lines = facts.map(fact => createElement('div', {}, ...renderPhrase(fact)));
	const card = createElement('div', {className: 'lane'}, name, ...lines);
	card.dataset.role = role;
	return card;
}

function renderRow(row: TraceRow): HTMLElement {
	if (row.type === 'note') return renderNote(row);
	if (row.type !== 'chosen') return renderArrow(row, row.type);
	const className = `chosen ${colourOfFirstValue([row.text])}`;
	return createElement(
		'li',
		{className},
		createElement('div', {}, createElement('span', {}, ...renderPhrase(row.text))),
	);
}

function renderNote({replica, text, tone}: Extract<TraceRow, {type: 'note'}>): HTMLElement {
	const className = `${tone} ${colourOfFirstValue([text])}`;
	const note = createElement('div', {className}, forScreenReaders(`r${replica}: `), ...renderPhrase(text));
	const item = createElement('li', {className: 'note'}, note);
	item.style.setProperty('--lane', `${replica}`);
	return item;
}

function renderArrow({from, to, label}: Arrow, state: 'arrived' | 'lost' | 'in-flight'): HTMLElement {
	const lines = label.map(line => createElement('p', {}, ...renderPhrase(line)));
	const text = createElement(
		'div',
		{className: 'label'},
		forScreenReaders(`r${from} to r${to}, ${state}: `),
		...lines,
	);
	const className = `arrow ${state} ${to > from ? 'rightward' : 'leftward'}`;
	const item = createElement('li', {className}, text);
	item.style.setProperty('--lane', `${to}`);
	return item;
}

/** `nameOf` turns a button's label into its accessible name, which must be clear without the picture. */
function renderButtons(
	actions: () => readonly DiagramAction[],
	nameOf: (label: string) => string,
): readonly HTMLElement[] {
	return actions().map(({label, symbol}, index) =>
		createElement(
			'button',
			{ariaLabel: nameOf(label), title: symbol ? label : '', onclick: () => actions()[index]!.run()},
			createElement('span', {className: symbol ? 'word' : ''}, label),
			createElement('span', {className: 'symbol'}, symbol ?? ''),
		),
	);
}
