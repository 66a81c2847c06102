/** Formats Unix milliseconds in the local time zone, as `2026-12-24T18:00:59`. */
export const localTime = (at: number): string =>
	new Date(at - 60_000 * new Date(at).getTimezoneOffset()).toISOString().slice(0, 19);
