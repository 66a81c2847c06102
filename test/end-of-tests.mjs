const graceMs = 10_000;

/** Forces jest to exit if a failed test has leaked a server or a process that keeps it alive. */
export default function endOfTests() {
	setTimeout(() => process.exit(), graceMs).unref();
}
