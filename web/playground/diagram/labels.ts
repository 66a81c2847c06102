import {
	type Message,
	type ReplicaId,
	type Slot,
	type Value,
	type View,
	viewName,
} from '../../../source/consensus/index.ts';
import type {Choice} from './choices.ts';
import type {Phrase} from './trace.ts';

/** How a diagram refers to values and slots. */
export type Naming<Command> = {
	readonly nameOf: (value: Value<Command>) => string;
	/** Whether labels include slot numbers. False if there is only one slot. */
	readonly showsSlots: boolean;
	/** Whether labels include views. False until the story has explained them. */
	readonly showsViews: boolean;
};

/** A promise that reports more proposals than this is summarized as ranges of slots. */
const maxListedProposals = 2;

/** Formats a count like `2 of 3`, with non-breaking spaces. */
export const describeTally = (count: number, total: number): string => `${count}\u00a0of\u00a0${total}`;

/** Formats a value like `A`, or like `A in slot 2` if slot numbers are shown. */
export const describeValue = <Command>(
	naming: Naming<Command>,
	value: Value<Command>,
	slot: Slot,
): Phrase => [{value: naming.nameOf(value)}, naming.showsSlots ? ` in\u00a0slot\u00a0${slot}` : ''];

/** Formats replicas like `r0 and r2`. */
export const describeReplicas = (ids: readonly ReplicaId[]): string =>
	new Intl.ListFormat('en-GB').format(ids.map(id => `r${id}`));

/** Formats a choice like `A is chosen: r0 and r2 accepted it in view 0`. */
export function describeChoice<Command>(
	{showsSlots, showsViews}: Naming<Command>,
	{value, slot, view, acceptors}: Choice,
): Phrase {
	const where = showsSlots ? ` for\u00a0slot\u00a0${slot}` : '';
	const when = showsViews ? ` in\u00a0view\u00a0${viewName(view)}` : '';
	return [{value}, ` is chosen${where}: ${describeReplicas(acceptors)} accepted it${when}`];
}

/**
 * Returns the lines that label a message's arrow. A vote does not carry its value, so the caller passes it as
 * `votedFor` if it is known.
 */
export function describeMessage<Command>(
	naming: Naming<Command>,
	message: Message<Command>,
	votedFor?: Value<Command>,
): readonly Phrase[] {
	const view = naming.showsViews && 'view' in message ? ` · view ${viewName(message.view)}` : '';
	switch (message.type) {
		case 'prepare':
			return [[`prepare${view}`]];
		case 'promise':
			return [[`promise${view}`], ...describeReport(naming, message)];
		case 'accept':
		case 'accepted': {
			const value = message.type === 'accept' ? message.value : votedFor;
			const subject = [`${message.type} `, value ? {value: naming.nameOf(value)} : ''];
			return naming.showsSlots ? [subject, [`slot ${message.slot}${view}`]] : [[...subject, view]];
		}
		case 'request':
			return [['forward ', {value: naming.nameOf({at: 0, requests: message.requests})}]];
		case 'logRequest':
			return [[`send the log from slot ${message.fromSlot}`]];
		case 'logEntries': {
			const {values, fromSlot} = message;
			if (!naming.showsSlots) return values.map(value => ['I learned ', {value: naming.nameOf(value)}]);
			if (values.length > maxListedProposals)
				return [[`log: slots ${fromSlot}–${fromSlot + values.length - 1}`]];
			return values.map((value, index) => ['log: ', ...describeValue(naming, value, fromSlot + index)]);
		}
		default:
			return [[message.type]];
	}
}

function describeReport<Command>(
	naming: Naming<Command>,
	{accepted}: Extract<Message<Command>, {type: 'promise'}>,
): readonly Phrase[] {
	if (accepted.length === 0) return [['reports nothing']];
	if (accepted.length <= maxListedProposals)
		return accepted.flatMap(({value, slot, view}) => {
			const subject = ['reports ', {value: naming.nameOf(value)}];
			const origin = `view ${viewName(view)}`;
			return naming.showsSlots ? [subject, [`slot ${slot} · ${origin}`]] : [[...subject, ` from ${origin}`]];
		});
	const slots = new Set(accepted.map(({slot}) => slot));
	const firsts = [...slots].filter(slot => !slots.has(slot - 1));
	const lasts = [...slots].filter(slot => !slots.has(slot + 1));
	const ranges = firsts.map((first, index) => (first === lasts[index] ? first : `${first}–${lasts[index]}`));
	return [[`reports slots ${ranges.join(', ')}`]];
}

/** Returns the note for a message that is dropped because its view is stale (rule R2), if it is. */
export function describeRefusal<Command>(message: Message<Command>, promised: View): Phrase | undefined {
	if (!('view' in message) || message.view >= promised) return undefined;
	const verb = message.type === 'accept' || message.type === 'prepare' ? 'refused' : 'ignored';
	return [`${verb}: promised ${viewName(promised)}`];
}
