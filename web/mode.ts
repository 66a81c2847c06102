/**
 * The pages that share the single HTML file. `lesson` is the story and the challenges; `live` is served by
 * `paxos-chat web`.
 */
export type Mode = 'lesson' | 'playground' | 'recording' | 'live';

/** Returns the mode selected by the URL. Shared links to a playground run start with their version number. */
export function addressedMode(): Mode {
	if (location.hash === '#recording') return 'recording';
	if (document.documentElement.dataset.port) return 'live';
	return /^#(?:chat$|\d)/.test(location.hash) ? 'playground' : 'lesson';
}
