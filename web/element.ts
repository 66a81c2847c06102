/** Returns the first element that matches `selector`, which must exist. */
export const find = <Type extends HTMLElement>(selector: string): Type =>
	document.querySelector<Type>(selector)!;

/** Hides or shows `element`. If that would lose the keyboard focus, `heir` gets it. */
export function setHidden(element: HTMLElement, isHidden: boolean, heir: HTMLElement): void {
	if (isHidden && element === document.activeElement) heir.focus({preventScroll: true});
	element.hidden = isHidden;
}

type Properties = Pick<HTMLElement, 'className' | 'title' | 'onclick' | 'ariaLabel' | 'ariaCurrent'> & {
	href: string;
	disabled: boolean;
};

/** Creates an element. Strings in `content` become text nodes, so they are never parsed as markup. */
export function createElement<Tag extends keyof HTMLElementTagNameMap>(
	tag: Tag,
	properties: Partial<Properties>,
	...content: ReadonlyArray<Node | string>
): HTMLElementTagNameMap[Tag] {
	const element = Object.assign(document.createElement(tag), properties);
	element.append(...content);
	return element;
}
