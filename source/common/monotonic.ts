/** Returns monotonic milliseconds that are comparable across the processes of one machine. */
export const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6;
