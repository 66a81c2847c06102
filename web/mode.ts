/**
 * The pages in the one HTML file. `lesson` is the story and the challenges; `live` is served by `paxos-chat
 * web`.
 */
export type Mode = 'lesson' | 'playground' | 'recording' | 'live';

/**
 * Returns the mode that the address asks for. Shared links to a playground run start with their version
 * number.
 */
export function addressedMode(): Mode {
	if (location.hash === '#recording') return 'recording';
	if (document.documentElement.dataset.events) return 'live';
	return /^#(?:chat$|\d)/.test(location.hash) ? 'playground' : 'lesson';
}
