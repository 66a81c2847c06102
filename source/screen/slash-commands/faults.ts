import {probability} from '../../chat/model/argument-types.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {isUp, type ScreenInput, stateOf} from '../cluster-view.ts';
import {confirmFault} from '../update/confirmations.ts';
import {choice, replicaChoices, wholeNumber} from './arguments.ts';
import type {CommandContext, SlashArgument, SlashCommand} from './command.ts';
import {type Fault, refusalOf} from './fault-dialogs.ts';

const replicas: SlashArgument = {
	name: 'replicas',
	isOptional: true,
	rest: 'replicas',
	choices: (_, input) => [...replicaChoices(input), choice('all', 'all replicas')],
};
const share: SlashArgument = {
	name: 'share',
	isOptional: true,
	number: () => ({...probability, expected: `a fraction ${probability.expected}`}),
	choices: () => [choice('10%'), choice('20%'), choice('50%'), choice('0%', 'none')],
};

const faultCommand = (
	key: string,
	command: Pick<
		SlashCommand,
		'description' | 'arguments' | 'example' | 'hint' | 'needsConfirmation' | 'asksUnless'
	>,
	faultOf: (context: CommandContext) => Fault,
): SlashCommand => ({
	arguments: [replicas],
	...command,
	keys: {panes: [key]},
	isWrite: true,
	isForOperators: true,
	refusal: context => refusalOf(faultOf(context), context.input),
	run: context => {
		const {state, input, skipConfirmation, isTyped} = context;
		const fault = faultOf(context);
		return confirmFault(state, fault, input, skipConfirmation || (isTyped && isRepair(fault, input)));
	},
});

/** Whether a command only heals faults or starts stopped replicas, which needs no confirmation when typed. */
const isRepair = (fault: Fault, {monitor}: ScreenInput): boolean =>
	fault.kind === 'heal' ||
	(fault.kind === 'restart' &&
		monitor.replicas.every(each => !fault.ids.includes(each.id) || stateOf(each) === 'down'));

/** Returns the replicas named in the command, or `others` if it names none. */
const idsOf = ({ids, input}: CommandContext, others: readonly ReplicaId[]): readonly ReplicaId[] =>
	ids === 'all' ? input.monitor.replicas.map(({id}) => id) : (ids ?? others);
/** Returns the selected replica, which is the leader unless the user has picked another. */
const selected = ({state}: CommandContext): readonly ReplicaId[] => [state.selectedReplica];
const running = ({input}: CommandContext): readonly ReplicaId[] =>
	input.monitor.replicas.filter(isUp).map(({id}) => id);

export const faultCommands = {
	kill: faultCommand(
		'K',
		{
			description: 'kill replicas, or the leader',
			example: '/kill r0 r1',
			hint: 'kill',
			needsConfirmation: true,
		},
		context => ({kind: 'kill', ids: idsOf(context, selected(context))}),
	),
	skip: faultCommand(
		'S',
		{
			description: 'make the leader skip a slot',
			arguments: [{name: 'slot', number: wholeNumber, isOptional: true}],
			example: '/skip',
			hint: 'skip',
			needsConfirmation: true,
		},
		({numbers: {slot = null}}) => ({kind: 'skip', slot}),
	),
	restart: faultCommand(
		'R',
		{
			description: 'start replicas, or all that are down',
			example: '/restart r1',
			hint: 'restart',
			needsConfirmation: true,
			asksUnless: 'it only starts replicas that are down',
		},
		context => {
			const {state, input, isTyped} = context;
			const down = input.monitor.replicas.filter(each => !isUp(each)).map(({id}) => id);
			const isForAll = isTyped || (state.followsLeader && down.length > 0);
			return {kind: 'restart', ids: idsOf(context, isForAll ? down : selected(context))};
		},
	),
} as const satisfies Readonly<Record<string, SlashCommand>>;

export const networkCommands = {
	isolate: faultCommand(
		'I',
		{description: 'cut replicas off, or the leader', example: '/isolate r1', needsConfirmation: true},
		context => ({kind: 'isolate', ids: idsOf(context, selected(context))}),
	),
	loss: faultCommand(
		'L',
		{
			description: 'drop a fraction of the messages between replicas',
			arguments: [share, replicas],
			example: '/loss 10%',
			needsConfirmation: true,
		},
		context => ({
			kind: 'loss',
			probability: context.numbers.share ?? 0.2,
			ids: idsOf(context, context.isTyped ? running(context) : selected(context)),
		}),
	),
	heal: faultCommand('H', {description: 'clear isolation, loss and skips', example: '/heal'}, context => ({
		kind: 'heal',
		ids: idsOf(context, running(context)),
	})),
} as const satisfies Readonly<Record<string, SlashCommand>>;
