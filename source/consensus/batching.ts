import type {CommandFunctions, Value} from './types.ts';

const sizes = new WeakMap<Value<unknown>, number>();

/** About how many bytes a value takes in a message. Computed once, so that old values need not be read again. */
export function sizeOfValue<Command>(
	value: Value<Command>,
	{sizeOf}: Pick<CommandFunctions<Command>, 'sizeOf'>,
): number {
	const size = sizes.get(value) ?? value.requests.reduce((sum, command) => sum + sizeOf(command), 50);
	sizes.set(value, size);
	return size;
}

/** Removes a batch from the head of the queue: at least one command, and no more than `batchBytes` allows. */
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

/** Compares content as JSON, whatever the order of the keys. Called rarely, so it may be slow. */
export const isSameValue = <Command>(one: Value<Command>, other: Value<Command>): boolean =>
	one === other || JSON.stringify(one, sortKeys) === JSON.stringify(other, sortKeys);

function sortKeys(_key: string, data: unknown): unknown {
	if (typeof data !== 'object' || data === null || Array.isArray(data)) return data;
	return Object.fromEntries(Object.entries(data).sort(([one], [other]) => (one < other ? -1 : 1)));
}
