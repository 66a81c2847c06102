import * as v from 'valibot';
import {isCount} from '../../common/checks.ts';
import {createDecoder} from './client-codec.ts';
import {checkedNamePattern, type DeviceReadMarks, type ReadMarks} from './events.ts';

/** The maximum number of read marks per user. Those with the highest positions are kept. */
export const maxReadMarks = 50;
/** The maximum number of devices whose read marks are kept, chosen so that all marks fit in one packet. */
export const maxReaders = 1000;

const room = v.pipe(v.string(), v.regex(checkedNamePattern));
const count = v.custom<number>(isCount);
const readMarks = v.pipe(
	v.array(v.union([v.strictTuple([room, count]), v.tuple([room, count, count])])),
	v.maxLength(maxReadMarks),
);

/** Decodes one user's read marks, as exchanged between clients and replicas. */
export const decodeReadMarks: (value: unknown) => ReadMarks | undefined = createDecoder(readMarks);

/** Decodes the read marks of many devices, from a peer or from a replica's file. */
export const decodeDeviceReadMarks: (value: unknown) => DeviceReadMarks | undefined = createDecoder(
	v.pipe(
		v.array(v.tuple([v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/)), readMarks])),
		v.maxLength(maxReaders),
	),
);
