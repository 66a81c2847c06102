import {safeLine} from '../../common/safe-text.ts';
import {type Effect, startedLoad, type UpdateResult} from '../state.ts';
import {isRunning} from '../update/confirmations.ts';
import {showView} from '../update/display.ts';
import {withEffects, withToast} from '../update/results.ts';
import {choice, wholeNumber} from './arguments.ts';
import type {CommandContext, SlashArgument, SlashCommand} from './command.ts';

const maxLoadMessages = 1_000_000;
const maxLoadClients = 1000;
const defaultLoad = {messages: 2000, clients: 8};

/** Commands that generate load. */
export const loadCommands = {
	batch: {
		description: `send ${defaultLoad.messages} messages from ${defaultLoad.clients} clients, unless you specify otherwise`,
		arguments: [
			{name: 'messages', number: wholeNumber, isOptional: true},
			{name: 'clients', number: wholeNumber, isOptional: true},
		],
		example: '/batch 20000 16',
		isForOperators: true,
		isWrite: true,
		refusal: ({state}) =>
			isRunning(state.load) ? 'a load is already running: /load shows it, Ctrl+C there stops it' : null,
		run: requestLoad,
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/** Defines an argument for the id of one of the user's messages; completion offers those in `states`. */
const messageId = (...states: readonly string[]): SlashArgument => ({
	name: 'id',
	isOptional: true,
	number: wholeNumber,
	choices: (_, {client}) =>
		client.pending
			.filter(({state}) => states.includes(state))
			.map(({key, text, state}) => choice(String(key), `${state}: ${safeLine(text).slice(0, 40)}`)),
});

/** Commands for the user's queued and failed messages. */
export const requestCommands = {
	resend: {
		description: 'send a failed message again, or all of them',
		arguments: [messageId('failed')],
		example: '/resend',
		isWrite: true,
		refusal: context =>
			failedMessages(context).length > 0
				? null
				: context.numbers.id === undefined
					? 'no message failed'
					: `no failed message has the id ${context.numbers.id}`,
		run: context =>
			withEffects(
				context.state,
				...failedMessages(context).flatMap(({key, text, target}): Effect[] => [
					{type: 'forget', key},
					{type: 'say', text, target},
				]),
			),
	},
	cancel: {
		description: 'drop an unsent or failed message; without an id, all failed ones',
		arguments: [messageId('failed', 'queued')],
		example: '/cancel',
		refusal: refusalToCancel,
		run: ({state, input, numbers: {id}}) => {
			const isQueued = input.client.pending.some(each => each.key === id && each.state === 'queued');
			if (isQueued) return withEffects(withToast(state, 'cancelled', input), {type: 'withdraw', key: id!});
			const failed = input.client.pending.filter(
				each => each.state === 'failed' && (id === undefined || each.key === id),
			);
			return withEffects(state, ...failed.map(({key}): Effect => ({type: 'forget', key})));
		},
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/**
 * Returns the failed messages to resend as new requests. A message with an unknown outcome is included only
 * if the user gave its id.
 */
const failedMessages = ({input, numbers: {id}}: CommandContext) =>
	input.client.pending.filter(
		each => each.state === 'failed' && (id === undefined ? each.isUnknown !== true : each.key === id),
	);

function refusalToCancel({input, numbers: {id}}: CommandContext): string | null {
	const {pending} = input.client;
	if (id === undefined)
		return pending.some(({state}) => state === 'failed')
			? null
			: 'no message failed; /cancel with an id withdraws a queued one';
	const message = pending.find(each => each.key === id && each.state !== 'decided');
	if (message === undefined) return `no pending or failed message has the id ${id}`;
	if (message.state === 'failed' || message.state === 'queued') return null;
	const destination = input.info.isMember ? '' : ` to r${message.replicas.at(-1)}`;
	return `${id} was sent${destination}: it can no longer be cancelled`;
}

function requestLoad({state, input, numbers}: CommandContext): UpdateResult {
	const messages = Math.min(maxLoadMessages, numbers.messages ?? defaultLoad.messages);
	const clients = Math.min(maxLoadClients, numbers.clients ?? defaultLoad.clients);
	const load = startedLoad({messages, clients, startedAt: input.now});
	const effect = {type: 'batch', messages, clients, nick: state.nick} as const;
	return withEffects(showView({...state, load}, 'batch'), effect);
}
