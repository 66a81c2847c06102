import {parse, stringify} from 'devalue';
import {messageOf} from '../../common/errors.ts';
import {limitDepth} from './depth-limit.ts';

/** devalue calls each reducer with every value. A truthy result is encoded in place of that value. */
const reducers = {
	// Without this reducer, a Buffer would be decoded as a Uint8Array.
	Buffer: (value: unknown) => Buffer.isBuffer(value) && [value.toString('base64')],
	Instance: refuseInstances,
};

const revivers = {
	// devalue's own error would not name the missing type.
	...(!('Float16Array' in globalThis) && {Float16Array: refuseFloat16}),
	Buffer: ([base64]: readonly [string]) => Buffer.from(base64, 'base64'),
};

function refuseFloat16(): never {
	throw new TypeError('it holds a Float16Array, which needs Node 24');
}

/**
 * Describes a typed array or a DataView as if it had its own memory. Otherwise devalue would encode the whole
 * underlying buffer, which may be a pool that holds unrelated data.
 */
function viewInfo({buffer, byteOffset, byteLength}: ArrayBufferView) {
	const copy = new Uint8Array(buffer, byteOffset, byteLength).slice();
	return {buffer: copy.buffer, byteOffset: 0, byteLength, bufferByteLength: byteLength};
}

/**
 * Throws for class instances, which devalue would silently flatten, such as a subclass of Map into a plain
 * Map.
 */
function refuseInstances(value: unknown): false {
	if (typeof value !== 'object' || value === null) return false;
	const name: string | undefined = Object.getPrototypeOf(value)?.constructor?.name;
	if (name === undefined || name === 'Object') return false;
	if (Object.prototype.toString.call(value) === `[object ${name}]`) return false;
	throw new TypeError(`Cannot stringify an instance of ${name}`);
}

/**
 * Encodes a command, a result or a state as text. Throws a TypeError for anything that `deserialize` would
 * not restore, such as a function, an instance of a class, or data that is nested too deeply. `what` names
 * the data in the error message. `check` is called with each object of data that is otherwise valid, and may
 * throw.
 */
export function serialize(data: unknown, what: string, check?: (value: unknown) => void): string {
	const {enter, operations} = limitDepth();
	const objects: object[] = [];
	function collect(value: unknown): void {
		if (typeof value === 'object' && value !== null) objects.push(value);
	}

	try {
		const text = stringify(
			data,
			{Depth: enter, ...reducers, ...(check && {Collect: collect})},
			{operations: {...operations, viewInfo}},
		);
		for (const object of objects) check?.(object);
		return text;
	} catch (error) {
		const {path} = error as {readonly path?: string};
		const problem = messageOf(error)
			.replace('Cannot stringify', 'it holds')
			.replace('arbitrary non-POJOs', 'an object that is not plain data');
		throw new TypeError(`${what} cannot be serialized: ${problem}${path ? ` at ${path}` : ''}`, {
			cause: error,
		});
	}
}

/**
 * Decodes the result of `serialize`. Throws if the text is malformed, or holds a type that this Node lacks.
 */
export const deserialize = (text: string): unknown => parse(text, revivers);
