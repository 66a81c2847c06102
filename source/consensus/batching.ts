import type {CommandFunctions, Value} from './types.ts';

const sizes = new WeakMap<Value<unknown>, number>();

/**
 * Returns the approximate encoded size of a value, in bytes. Cached, so each value is traversed only once.
 */
export function sizeOfValue<Command>(
	value: Value<Command>,
	{sizeOf}: Pick<CommandFunctions<Command>, 'sizeOf'>,
): number {
	const size = sizes.get(value) ?? value.requests.reduce((sum, command) => sum + sizeOf(command), 50);
	sizes.set(value, size);
	return size;
}

/**
 * Removes a batch from the head of the queue. The batch is full once it has `batchRequests` commands or
 * reaches `batchBytes`, so its last command may exceed that size.
 */
export function takeBatch<Command>(
	queue: Command[],
	{batchRequests, batchBytes}: {readonly batchRequests: number; readonly batchBytes: number},
	{sizeOf}: Pick<CommandFunctions<Command>, 'sizeOf'>,
): Command[] {
	let count = 0;
	for (let size = 0; count < Math.min(queue.length, batchRequests) && size < batchBytes; count++) {
		size += sizeOf(queue[count]!);
	}

	return queue.splice(0, count);
}

/** Compares two values as JSON, ignoring key order. Slow, but rarely called. */
export const isSameValue = <Command>(one: Value<Command>, other: Value<Command>): boolean =>
	one === other || JSON.stringify(one, sortKeys) === JSON.stringify(other, sortKeys);

function sortKeys(_key: string, data: unknown): unknown {
	if (typeof data !== 'object' || data === null || Array.isArray(data)) return data;
	return Object.fromEntries(Object.entries(data).sort(([one], [other]) => (one < other ? -1 : 1)));
}
