/**
 * Creates the state machine of the stored nodes: a map of dates. Each command returns the size of the map.
 */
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

/**
 * Returns what the large application stores for a command: a value of every kind that its binary snapshot can
 * hold.
 */
export const recordOf = (number: number) => ({
	date: new Date(number),
	text: `grüße, 你好 🎉 ${number}`,
	others: new Set([BigInt(number), -0.5, null, undefined, true]),
	views: [Buffer.of(number), Uint8Array.of(number), Int16Array.of(-number), Float64Array.of(number / 3)],
	counts: Array.from({length: 300}, (_, index) => index),
});

export const resultOf = (number: number): string => `${number} ${'x'.repeat(1_000_000)}`;

/** Creates a state machine whose state and results soon become large. */
export function createLargeApplication() {
	let records = new Map<number, ReturnType<typeof recordOf>>();
	return {
		apply(number: number) {
			records.set(number, recordOf(number));
			return resultOf(number);
		},
		snapshot: () => records,
		restore(saved: typeof records) {
			records = saved;
		},
	};
}
