/**
 * Node flags that limit the heap of replicas and other data-heavy processes. By default V8 reserves up to 128
 * MiB for new objects, and lets the heap grow to four times its live size between collections.
 */
export const heapFlags: readonly string[] = ['--max-semi-space-size=8', '--heap-growing-percent=85'];
