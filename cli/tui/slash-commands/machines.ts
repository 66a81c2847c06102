import type {MachineChange} from '../../commands/machines.ts';
import {openDialog} from '../update/confirmations.ts';
import {withEffects} from '../update/results.ts';
import type {Argument, Command, CommandContext} from './command.ts';

const list = (name: string): Argument => ({name, rest: 'text'});
const wordsOf = ({texts}: CommandContext, name: string): readonly string[] =>
	texts[name]!.trim().split(/\s+/);

/** Asks, and then lets machines come or go; notices tell how far that is. */
function machineCommand(
	description: string,
	example: string,
	argument: Argument,
	question: string,
	read: (words: readonly string[]) => MachineChange,
): Command {
	return {
		description,
		arguments: [argument],
		example,
		asks: true,
		isWrite: true,
		refusal: ({input}) => input.info.faultsDisabledReason,
		run(context) {
			const {state, skipConfirmation} = context;
			const words = wordsOf(context, argument.name);
			const effect = {type: 'machines', change: read(words)} as const;
			if (skipConfirmation) return withEffects(state, effect);
			return openDialog(state, {
				title: `${question} ${words.join(' ')}?`,
				lines: [description, 'People go on chatting meanwhile.'],
				confirmLabel: 'yes',
				onConfirm: effect,
			});
		},
	};
}

/** Machines that come and go while people chat. */
export const machineCommands = {
	add: machineCommand(
		'add machines as replicas: two at a time, so that one more may fail',
		'/add dog.example.org:7100 eel.example.org:7100',
		list('addresses'),
		'Add',
		addresses => ({leaving: [], addresses}),
	),
	remove: machineCommand(
		'let replicas leave the cluster, two at a time',
		'/remove r3 r4',
		list('replicas'),
		'Remove',
		leaving => ({leaving, addresses: []}),
	),
	replace: machineCommand(
		'let another machine take the place of a replica',
		'/replace r2 dog.example.org:7100',
		list('replica and address'),
		'Replace',
		// Also as in a shell: r2=dog.example.org:7100
		words => {
			const parts = words.flatMap(word => word.split('='));
			const leaving = parts.filter((_, index) => index % 2 === 0);
			return {leaving, addresses: leaving.map((_, index) => parts[2 * index + 1] ?? '')};
		},
	),
} as const satisfies Readonly<Record<string, Command>>;
