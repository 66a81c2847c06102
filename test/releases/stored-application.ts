/** Creates the state machine of the stored nodes: a map of dates. Each command returns the size of the map. */
export function createApplication() {
	let dates = new Map<string, Date>();
	return {
		apply: ([key, date]: readonly [string, Date]) => dates.set(key, date).size,
		snapshot: () => dates,
		restore(saved: Map<string, Date>) {
			dates = saved;
		},
		upgrade() {
			dates.set('upgraded', new Date(0));
		},
	};
}
