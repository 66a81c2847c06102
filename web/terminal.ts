import type {ScreenContent} from '../source/screen/screen-content.ts';
import {graphemesOf} from '../source/screen/text/text-pieces.ts';
import {type Row, type Span, widthOf} from '../source/screen/text/text-rows.ts';
import {themes} from '../source/screen/text/theme.ts';
import type {UiEvent} from '../source/screen/ui-events.ts';
import {isAmbiguousRead} from '../source/screen/update/ambiguous-input.ts';
import {createElement, find} from './element.ts';

/**
 * The only Ctrl and Alt shortcuts that the terminal captures. The browser keeps the rest, such as zoom and
 * find.
 */
const terminalShortcuts =
	/^(?:ctrl\+(?:[cegosy]|up|down|left|right|home|end|backspace)|alt\+(?:[ms]|enter|backspace|up|down))$/;

/** Whether a key, by its name in the TUI, reaches the terminal. */
export const isCaptured = (name: string): boolean =>
	!/^(?:ctrl|alt)\+/.test(name) || terminalShortcuts.test(name);

/** Browser key names that map to the TUI's by dropping the `Arrow` prefix and converting to lower case. */
const namedKeys =
	/^(?:Arrow)?(Up|Down|Left|Right|PageUp|PageDown|Home|End|Enter|Escape|Tab|Backspace|Delete)$/;

/**
 * Splits text into characters that every monospace font has (group 1) and others, whose fallback font may be
 * wider.
 */
const partPattern = /([ -~\u00a0-\u00ff\u2500-\u259f]+)|[^ -~\u00a0-\u00ff\u2500-\u259f]+/gu;

/** Renders the TUI as selectable, searchable HTML text, and turns keyboard input into TUI events. */
export class Terminal {
	size = {columns: 80, rows: 24};
	readonly #element = find('#terminal');
	readonly #screen = find('#terminal .screen');
	readonly #cursor = find('#terminal .cursor');
	/**
	 * An invisible text area that receives typed text, including from input methods and on-screen keyboards.
	 */
	readonly #input = find<HTMLTextAreaElement>('#terminal textarea');
	readonly #dispatch: (event: UiEvent) => void;

	/**
	 * `onButton` receives the index of a question's button that was clicked or tapped, and `onFold` that of a
	 * fold from the end.
	 */
	constructor(
		dispatch: (event: UiEvent) => void,
		onButton: (index: number) => void,
		onFold: (fromEnd: number) => void,
	) {
		this.#dispatch = dispatch;
		this.#input.addEventListener('keydown', event => this.#onKeyDown(event));
		this.#input.addEventListener('input', event => {
			if ((event as InputEvent).isComposing) return;
			const text = this.#input.value;
			this.#input.value = '';
			const events = Array.from(
				text.matchAll(/\n|[^\n]+/g),
				([part]) => ({type: 'key', key: part === '\n' ? {name: 'enter'} : {text: part}}) as const,
			);
			// Several lines at once come from a drop or from the clipboard of an on-screen keyboard.
			if (isAmbiguousRead(events)) dispatch({type: 'paste', text});
			else for (const each of events) dispatch(each);
		});
		this.#input.addEventListener('compositionend', () => this.#input.dispatchEvent(new InputEvent('input')));
		this.#input.addEventListener('paste', event => {
			event.preventDefault();
			dispatch({type: 'paste', text: event.clipboardData?.getData('text/plain') ?? ''});
		});
		this.#element.addEventListener('click', ({target, pointerType}) => {
			const button = (target as Element).closest('.button');
			if (button) onButton([...this.#screen.querySelectorAll('.button')].indexOf(button));
			const isFold = (row: Element) => /\d+ more lines? \(\S+\)\s*$/.test(row.textContent);
			const folds = [...this.#screen.querySelectorAll('.pane.chat > div')].filter(isFold).reverse();
			const fold = folds.findIndex(row => row.contains(target as Node));
			if (fold >= 0) onFold(fold);
			// A tap on a button must not open the on-screen keyboard.
			if ((button || fold >= 0) && pointerType === 'touch') return;
			if (getSelection()?.isCollapsed !== false) this.focus();
		});
	}

	focus(): void {
		this.#input.focus({preventScroll: true});
	}

	/** Measures how many columns and rows fit in the style sheet's font, which follows the browser's zoom. */
	fit(): void {
		const {clientWidth, clientHeight, style} = this.#element;
		const lineHeight = Math.round(Number.parseFloat(getComputedStyle(this.#element).fontSize) * 1.25);
		style.setProperty('--line', `${lineHeight}px`);
		this.#cursor.textContent = '0'.repeat(100);
		const width = this.#cursor.getBoundingClientRect().width / 100;
		this.#cursor.textContent = '';
		this.size = {
			columns: Math.max(1, Math.floor(clientWidth / width)),
			rows: Math.max(1, Math.floor(clientHeight / lineHeight)),
		};
	}

	/**
	 * Arranges the same panes as `<App>` does in a terminal. `isAsking` means that the dialog is a question.
	 */
	draw(
		{columns, rows, theme, header, banner, panes, isStacked, hints, cursor}: ScreenContent,
		isAsking: boolean,
	): void {
		const box = (className: string, ...children: ReadonlyArray<HTMLElement | null | undefined>) =>
			createElement('div', {className}, ...children.flatMap(child => child ?? []));
		const line = (row: Row) => createElement('div', {}, ...row.flatMap(each => spansOf(each, theme)));
		const pane = (name: keyof typeof panes) => {
			const shown = panes[name];
			if (!shown) return undefined;
			const element = box(
				`pane ${name} ${shown.borderTone}`,
				box('labels', line(shown.title), line(shown.status)),
				...shown.rows.map(line),
				box('labels', line(shown.footer), line(shown.footerRight)),
			);
			element.style.width = `${shown.width}ch`;
			return element;
		};
		const conversation = box('row', box('column', pane('rooms'), pane('people')), pane('chat'));
		const cluster = box('column', pane('monitor'), pane('load'), pane('log'), pane('events'));
		const screen = box(
			'column',
			header && box('spread', line(header.left), line(header.right)),
			...banner.map(line),
			isStacked ? box('column grow', cluster, conversation) : box('row grow', conversation, cluster),
			box('anchor', pane('completions'), pane('input')),
			hints && line(hints),
			pane('dialog'),
		);
		for (const each of isAsking ? screen.querySelectorAll('.dialog > div > span') : [])
			if (/^\[ .* \]$/.test(each.textContent)) each.classList.add('button');
		screen.style.width = `${columns}ch`;
		screen.style.height = `calc(${rows} * var(--line))`;
		patchChildren(this.#screen, [screen]);
		this.#element.dataset.theme = theme;
		// The cursor cannot be `hidden`, because `fit` uses it to measure the font.
		this.#cursor.style.opacity = cursor === null ? '0' : '';
		const place = `translate(${cursor?.x ?? 0}ch, calc(${cursor?.y ?? 0} * var(--line)))`;
		this.#cursor.style.transform = place;
		// Input methods open their candidate window at the text area.
		this.#input.style.transform = place;
	}

	#onKeyDown(event: KeyboardEvent): void {
		const {key, ctrlKey, altKey, shiftKey, metaKey, isComposing} = event;
		if (isComposing || metaKey || event.getModifierState('AltGraph')) return;
		const special = namedKeys.exec(key)?.[1]?.toLowerCase();
		const modifiers = `${ctrlKey ? 'ctrl+' : ''}${altKey ? 'alt+' : ''}${shiftKey ? 'shift+' : ''}`;
		const name = modifiers + (special ?? key.toLowerCase());
		if (ctrlKey || altKey ? !isCaptured(name) : !special) return;
		// With a selection, Ctrl+C copies.
		if (name === 'ctrl+c' && getSelection()?.isCollapsed === false) return;
		event.preventDefault();
		this.#dispatch({type: 'key', key: {name}});
	}
}

/**
 * Makes the children of `parent` match `wanted`. Unchanged rows are kept, so that a text selection survives.
 */
function patchChildren(parent: Element, wanted: readonly Element[]): void {
	while (parent.childElementCount > wanted.length) parent.lastElementChild!.remove();
	for (const [index, element] of wanted.entries()) {
		const current = parent.children[index];
		if (!current) parent.append(element);
		else if (element.className !== '' && current.cloneNode().isEqualNode(element.cloneNode()))
			patchChildren(current, [...element.children]);
		else if (!current.isEqualNode(element)) current.replaceWith(element);
	}
}

function spansOf({text, tone, link}: Span, theme: ScreenContent['theme']): readonly Node[] {
	if (text === '') return [];
	const {color, backgroundColor, ...style} = themes[theme][tone];
	const span = createElement('span', {className: Object.keys(style).join(' ')});
	// The style sheet defines a bright colour only where it differs from the normal one.
	if (backgroundColor) span.classList.add('selected');
	else if (color)
		span.style.color = color.startsWith('#')
			? color
			: `var(--${color}, var(--${color.replace('Bright', '')}))`;
	for (const [part, isCommon] of text.matchAll(partPattern)) {
		if (isCommon) span.append(part);
		else
			for (const grapheme of graphemesOf(part)) {
				const cell = createElement('i', {}, grapheme);
				cell.style.width = `${widthOf(grapheme)}ch`;
				span.append(cell);
			}
	}

	if (!link) return [span];
	// This page's URL can contain an invitation, so it must not be sent as the referrer.
	const attributes = {href: link.href, target: '_blank', rel: 'noopener noreferrer'};
	return [Object.assign(createElement('a', {}, span), attributes)];
}
