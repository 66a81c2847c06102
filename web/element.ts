export const find = <Type extends HTMLElement>(selector: string): Type =>
	document.querySelector<Type>(selector)!;

/** Creates an element. Texts of people become text, and never markup. */
export function createElement<Tag extends keyof HTMLElementTagNameMap>(
	tag: Tag,
	properties: Partial<Pick<HTMLElement, 'className' | 'title' | 'onclick'>>,
	...content: ReadonlyArray<Node | string>
): HTMLElementTagNameMap[Tag] {
	const element = Object.assign(document.createElement(tag), properties);
	element.append(...content);
	return element;
}
