/**
 * Returns the least CPU time of three runs, in microseconds. The minimum ignores compilation and garbage
 * collection.
 */
export function cpuTimeOf(work: () => void): number {
	const times = Array.from({length: 3}, () => {
		const before = process.cpuUsage();
		work();
		const {user, system} = process.cpuUsage(before);
		return user + system;
	});
	return Math.min(...times);
}
