import {randomBytes} from 'node:crypto';

const nest = (depth: number, id: number): object => ({id, reply: depth > 1 ? nest(depth - 1, id) : null});

/** The values in the states of large-state.ts. Each value stands for as many `records`. */
export const shapes = {
	records: {
		records: 1,
		create: (id: number) => ({
			to: `user${id}@example.org`,
			subject: `Your order ${id}`,
			created: 1.79e12 + id,
			attempts: 0,
			state: 'waiting',
		}),
	},
	'long strings': {records: 100, create: (id: number) => `Line of "document" ${id}.\n`.repeat(400)},
	'binary data': {records: 100, create: () => randomBytes(10_000)},
	'deep nesting': {records: 400, create: (id: number) => nest(400, id)},
} as const;

export type Shape = keyof typeof shapes;
