/**
 * Ignores the second click of a double click, because the first may have moved another button under the
 * pointer. It still counts on a button that has kept its label and plays no move, such as Next or Step.
 */
export function ignoreRepeatedClicks(): void {
	let label: string | undefined;
	const onClick = (event: MouseEvent) => {
		const button = (event.target as Element).closest('button, .button');
		if (event.detail <= 1) label = button?.textContent;
		else if (button && (button.textContent !== label || button.closest('#diagram'))) event.stopPropagation();
	};
	addEventListener('click', onClick, {capture: true});
}
