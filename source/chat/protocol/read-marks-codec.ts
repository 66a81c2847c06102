import * as v from 'valibot';
import {isCount} from '../../common/checks.ts';
import {createDecoder} from './client-codec.ts';
import {checkedNamePattern, type PeopleReadMarks, type ReadMarks} from './events.ts';

/** Of one person. Those with the highest positions stay. */
export const maxReadMarks = 50;
/** People whose marks are kept. Those of all of them fit into one packet. */
export const maxReaders = 1000;

const readMarks = v.pipe(
	v.array(v.tuple([v.pipe(v.string(), v.regex(checkedNamePattern)), v.custom<number>(isCount)])),
	v.maxLength(maxReadMarks),
);

/** From clients, and from replicas to clients. See client-codec.ts. */
export const decodeReadMarks: (value: unknown) => ReadMarks | undefined = createDecoder(readMarks);

/** From peers, and from the file of a replica. */
export const decodePeopleReadMarks: (value: unknown) => PeopleReadMarks | undefined = createDecoder(
	v.pipe(
		v.array(v.tuple([v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/)), readMarks])),
		v.maxLength(maxReaders),
	),
);
