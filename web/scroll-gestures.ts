/**
 * Reports the wheel and vertical swipes on an element as whole rows, negative towards the top. `onScroll`
 * returns whether anything moved; if not, the page scrolls instead. The element's `touch-action` must exclude
 * `pan-y`.
 */
export function listenForScrolling(element: HTMLElement, onScroll: (rows: number) => boolean): void {
	const rowHeight = () => Number.parseFloat(getComputedStyle(element).lineHeight);
	/** The pixels that have not yet added up to a row. */
	let rest = 0;
	const move = (pixels: number) => {
		const height = rowHeight();
		rest += pixels;
		const rows = Math.trunc(rest / height);
		rest -= rows * height;
		if (rows !== 0 && !onScroll(rows)) scrollBy(0, rows * height);
	};
	element.addEventListener(
		'wheel',
		event => {
			// Ctrl and the wheel zoom.
			if (event.ctrlKey) return;
			event.preventDefault();
			move(event.deltaY * [1, rowHeight(), element.clientHeight][event.deltaMode]!);
		},
		{passive: false},
	);
	// Touch events would stop as soon as a redraw replaces the row under the finger.
	let lastY = 0;
	for (const type of ['pointerdown', 'pointermove'] as const)
		element.addEventListener(type, ({clientY, isPrimary, pointerType}) => {
			if (pointerType !== 'touch' || !isPrimary) return;
			if (type === 'pointermove') move(lastY - clientY);
			lastY = clientY;
		});
}
