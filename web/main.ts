import {find} from './element.ts';
import {addressedMode} from './mode.ts';
import {ignoreRepeatedClicks} from './repeated-clicks.ts';
import {addScrollSign} from './scroll-sign.ts';
import {recall} from './tab-storage.ts';
import {withoutTrailingPunctuation} from './trailing-punctuation.ts';

function tidyAddress(): void {
	const fragment = withoutTrailingPunctuation(location.hash);
	if (fragment !== location.hash) history.replaceState(null, '', fragment);
}

tidyAddress();
const mode = addressedMode();

function markCurrentSection(): void {
	const section = location.hash.startsWith('#challenge') ? 'challenges' : 'story';
	// From elsewhere, the link leads back to the reader's place, and from within the story to its cover.
	const place = mode === 'lesson' && section === 'story' ? undefined : recall('story');
	find<HTMLAnchorElement>('[data-section=story]').href = place ?? '#story';
	for (const link of document.querySelectorAll<HTMLElement>('header a'))
		link.ariaCurrent = link.dataset.section === (mode === 'lesson' ? section : mode) ? 'page' : null;
}

addEventListener('hashchange', event => {
	tidyAddress();
	if (addressedMode() === mode) return markCurrentSection();
	// Keep the old mode's listeners from handling a URL that is meant for the new mode.
	event.stopImmediatePropagation();
	location.reload();
});
document.body.dataset.mode = mode;
for (const element of document.querySelectorAll<HTMLElement>('[data-modes]'))
	element.hidden = !element.dataset.modes!.includes(mode);
markCurrentSection();
ignoreRepeatedClicks();
addScrollSign(find('#caption'), find('#more-text'));
if (mode === 'live') {
	document.title = 'paxos-chat live';
	find('h1').textContent = document.title;
}

if (mode === 'lesson') (await import('./playground/lesson/lesson-page.ts')).startLesson();
else if (mode === 'playground') await import('./playground/playground-page.ts');
else await import('./viewer/viewer-page.ts');
