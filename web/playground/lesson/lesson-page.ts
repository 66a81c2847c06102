import {ChallengePage} from './challenge-page.ts';
import {showStory, turnPage} from './story-page.ts';

/** Presentation remotes send Page Up and Page Down. */
const directions: Readonly<Record<string, 1 | -1>> = {ArrowRight: 1, PageDown: 1, ArrowLeft: -1, PageUp: -1};

/** Shows the story or the challenge that the URL fragment selects, now and whenever that changes. */
export function startLesson(): void {
	let challenge: ChallengePage | undefined;
	const open = () => {
		const [section, number, ...run] = location.hash.split('/');
		challenge = section === '#challenge' ? new ChallengePage(Number(number), run.join('/')) : undefined;
		if (!challenge) showStory();
	};
	addEventListener('hashchange', open);
	addEventListener('keydown', event => {
		const by = directions[event.key];
		if (!by || event.altKey || event.ctrlKey || event.metaKey) return;
		event.preventDefault();
		if (challenge) challenge.turnPage(by);
		else turnPage(by);
	});
	open();
}
