import {setHidden} from './element.ts';

/** Shows the button `sign` while `box` has more content below, and lets it scroll there. */
export function addScrollSign(box: HTMLElement, sign: HTMLElement): void {
	const update = () => {
		// A few hidden pixels are only the margin below the last line.
		setHidden(sign, box.scrollHeight - box.scrollTop - box.clientHeight < 6, box);
	};
	box.addEventListener('scroll', update);
	new ResizeObserver(update).observe(box);
	new MutationObserver(update).observe(box, {childList: true, subtree: true, attributeFilter: ['open']});
	sign.onclick = () => box.scrollBy({top: 0.6 * box.clientHeight});
}
