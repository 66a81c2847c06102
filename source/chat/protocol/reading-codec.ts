import * as v from 'valibot';
import {lineKinds} from '../state/log-lines.ts';
import {privately} from '../state/rooms.ts';
import {createDecoder, decodeMessagePage, maxCount} from './client-codec.ts';
import {
	checkedNamePattern,
	type MessagePage,
	maxSearchLength,
	type NumberedRead,
	type ReadRequest,
	type SlotReport,
	slotsAround,
} from './events.ts';

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(maxCount));

const range = v.object({
	after: count,
	before: v.exactOptional(v.pipe(count, v.minValue(1))),
	by: v.picklist([-1, 1]),
	limit: v.pipe(count, v.minValue(1)),
	room: v.exactOptional(v.union([v.pipe(v.string(), v.regex(checkedNamePattern)), v.literal(privately)])),
	from: v.exactOptional(v.pipe(v.string(), v.maxLength(maxSearchLength))),
	text: v.exactOptional(v.pipe(v.string(), v.maxLength(maxSearchLength))),
});

/** Decodes a client's read request. Returns undefined if it is invalid. */
export const decodeNumberedRead: (value: unknown) => NumberedRead | undefined = createDecoder(
	v.object({...range.entries, id: count, slot: v.exactOptional(count)}),
);

/** Decodes a read request of JSON mode, which has no `id` or `slot`, and may have no unknown key. */
export const decodeRangeRequest: (value: unknown) => Omit<ReadRequest, 'slot'> | undefined = createDecoder(
	v.strictObject(range.entries),
);

const decodeSlotReport: (value: unknown) => SlotReport | undefined = createDecoder(
	v.object({
		slot: count,
		kinds: v.pipe(v.array(v.picklist(lineKinds)), v.maxLength(lineKinds.length)),
		from: count,
		through: count,
		noOps: v.pipe(v.array(count), v.maxLength(2 * slotsAround)),
	}),
);

/** Decodes a replica's answer to the read request `id`. Returns undefined if it is invalid. */
export function decodeReadAnswer(
	value: unknown,
): {readonly id: number; readonly page: MessagePage} | undefined {
	const page = decodeMessagePage(value);
	const {id, slot} = {...(value as {readonly id?: unknown; readonly slot?: unknown} | null)};
	if (!page || !v.is(count, id)) return undefined;
	if (slot === undefined) return {id, page};
	const report = decodeSlotReport(slot);
	return report && {id, page: {...page, slot: report}};
}
