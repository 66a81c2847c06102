/**
 * Returns the system's monotonic time in milliseconds. Values are comparable across processes on one machine.
 */
export const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6;
