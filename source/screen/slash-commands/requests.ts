import {safeLine} from '../../common/text/safe-text.ts';
import {conversationOf} from '../conversations.ts';
import type {Effect} from '../effects.ts';
import {startedLoad, type UpdateResult} from '../state.ts';
import {isRunning} from '../update/confirmations.ts';
import {showView} from '../update/display.ts';
import {withEffects, withToast} from '../update/results.ts';
import {choice, wholeNumber} from './arguments.ts';
import type {CommandContext, SlashArgument, SlashCommand} from './command.ts';

const maxLoadMessages = 1_000_000;
const maxLoadClients = 1000;
const defaultLoad = {messages: 2000, clients: 8};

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

export const requestCommands = {
	resend: {
		description: 'send a failed message again, or all of them here',
		arguments: [messageId('failed')],
		example: '/resend',
		isWrite: true,
		refusal: refusalToResend,
		run: context =>
			withEffects(
				context.state,
				...messagesToResend(context).flatMap(({key, text, target}): Effect[] => [
					{type: 'forget', key},
					{type: 'say', text, target},
				]),
			),
	},
	cancel: {
		description: 'drop an unsent or failed message; without an id, all failed ones here',
		arguments: [messageId('failed', 'queued')],
		example: '/cancel',
		refusal: refusalToCancel,
		run: context => {
			const {state, input, numbers} = context;
			const {id} = numbers;
			const isQueued = input.client.pending.some(each => each.key === id && each.state === 'queued');
			if (isQueued) return withEffects(withToast(state, 'cancelled', input), {type: 'withdraw', key: id!});
			return withEffects(state, ...failedMessages(context).map(({key}): Effect => ({type: 'forget', key})));
		},
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/** Returns the failed message with the given id, or else those that the current conversation shows. */
const failedMessages = ({state, input, numbers: {id}}: CommandContext) =>
	input.client.pending.filter(
		each =>
			each.state === 'failed' &&
			(id === undefined ? conversationOf(each, state) === state.conversation : each.key === id),
	);

/** A message with an unknown outcome is resent only if the user gave its id. */
const messagesToResend = (context: CommandContext) =>
	failedMessages(context).filter(({isUnknown}) => !isUnknown || context.numbers.id !== undefined);

function refusalToResend(context: CommandContext): string | null {
	if (messagesToResend(context).length > 0) return null;
	const {id} = context.numbers;
	if (id !== undefined) return `no failed message has the id ${id}`;
	const [unknown] = failedMessages(context);
	return unknown
		? `check the chat first, then give the id: /resend ${unknown.key}`
		: 'no message failed here';
}

function refusalToCancel(context: CommandContext): string | null {
	const {input, numbers} = context;
	const {id} = numbers;
	const {pending} = input.client;
	if (id === undefined)
		return failedMessages(context).length > 0
			? null
			: 'no message failed here; /cancel with an id withdraws a queued one';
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
