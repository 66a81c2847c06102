/** Simulated time in milliseconds, shared by all processes of a simulation. */
export type Timeline = {
	now(): number;
	/** Calls `run` after `ms` milliseconds. Calls that are due at the same time keep their order. */
	after(ms: number, run: () => void): void;
};
