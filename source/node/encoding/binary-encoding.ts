/**
 * V8's serialization format, fixed at version 15, which every supported version of Node reads. V8 keeps
 * reading its earlier versions, because browsers store them on disk.
 */

import {endianness} from 'node:os';
import {Deserializer, Serializer, serialize} from 'node:v8';

/** V8's header for version 15. Its first byte never occurs in UTF-8. */
const header = Buffer.of(0xff, 15);

/** The supported views of binary data. Snapshots hold indexes into this list, so only append to it. */
export const viewTypes = [
	Buffer,
	DataView,
	Int8Array,
	Uint8Array,
	Uint8ClampedArray,
	Int16Array,
	Uint16Array,
	Int32Array,
	Uint32Array,
	Float32Array,
	Float64Array,
	BigInt64Array,
	BigUint64Array,
] as const;

/**
 * True if this Node's output is valid in version 15, with little-endian numbers. Version 16 differs only in
 * the lengths of ArrayBuffers, which are never passed to V8.
 */
export const canEncodeBinary = /^ff(0f|10)4e000000000000e03f$/.test(serialize(0.5).toString('hex'));

/**
 * Writes only the bytes within a view. Node's `DefaultSerializer` does too, but in an undocumented format.
 */
class Encoder extends Serializer {
	declare _setTreatArrayBufferViewsAsHostObjects: (flag: boolean) => void;

	constructor() {
		super();
		this._setTreatArrayBufferViewsAsHostObjects(true);
	}

	_writeHostObject(view: NodeJS.ArrayBufferView): void {
		const prototype: unknown = Object.getPrototypeOf(view);
		const index = viewTypes.findIndex(type => type.prototype === prototype);
		if (index === -1) throw new TypeError('unsupported host object');
		this.writeUint32(index);
		this.writeUint32(view.byteLength);
		this.writeRawBytes(view);
	}
}

/** Copies the bytes of each view, so that changing the state does not change the snapshot. */
class Decoder extends Deserializer {
	_readHostObject(): ArrayBufferView {
		const type = viewTypes[this.readUint32()];
		const bytes = this.readRawBytes(this.readUint32());
		if (type === Buffer) return Buffer.from(bytes);
		return new (type as new (buffer: ArrayBuffer) => ArrayBufferView)(new Uint8Array(bytes).buffer);
	}
}

/** Returns `prefix` followed by the encoded data. Only data that `suitsBinary` is certain to be preserved. */
export function encodeBinary(prefix: Buffer, data: unknown): Buffer {
	const encoder = new Encoder();
	encoder.writeRawBytes(prefix);
	encoder.writeRawBytes(header);
	encoder.writeValue(data);
	return encoder.releaseBuffer();
}

/** Returns whether the bytes come from `encodeBinary`, as opposed to being text. */
export const isBinary = (bytes: Buffer): boolean => bytes[0] === header[0];

/** Decodes the result of `encodeBinary`, without its prefix. Throws if it is malformed. */
export function decodeBinary(bytes: Buffer): unknown {
	if (endianness() !== 'LE') throw new Error('it was written on a little-endian machine');
	const decoder = new Decoder(bytes);
	decoder.readHeader();
	return decoder.readValue();
}
