import {find} from './element.ts';
import {addressedMode} from './page.ts';

const mode = addressedMode();
addEventListener('hashchange', () => {
	if (addressedMode() !== mode) location.reload();
});
document.title = `Paxos ${mode}`;
find('h1').textContent = document.title;
for (const element of document.querySelectorAll<HTMLElement>('[data-modes]'))
	element.hidden = !element.dataset.modes!.includes(mode);
find('#other').textContent = mode === 'playground' ? 'Play a recording' : 'Playground';
find('#other').onclick = () =>
	location.assign({playground: '#recording', recording: '#', live: 'playground'}[mode]);

if (mode === 'playground') await import('./playground-page.ts');
else await import('./viewer-page.ts');
