import type {MachineChange} from '../../chat/cluster.ts';
import {ask} from '../update/confirmations.ts';
import type {SlashCommand} from './command.ts';

/** Defines a command that changes the replica set after confirmation and reports progress as notices. */
function machineCommand(
	description: string,
	example: string,
	argumentName: string,
	question: string,
	read: (words: readonly string[]) => MachineChange,
): SlashCommand {
	return {
		description,
		arguments: [{name: argumentName, rest: 'text'}],
		example,
		needsConfirmation: true,
		isWrite: true,
		needsSecret: true,
		refusal: ({input}) => input.info.faultsDisabledReason,
		run({state, input, texts, skipConfirmation}) {
			const words = texts[argumentName]!.split(/\s+/);
			const title = `${question} ${words.join(' ')}?`;
			const lines = [description, 'The chat stays available during the change.'];
			const onConfirm = {type: 'machines', change: read(words)} as const;
			return ask(state, {title, lines, confirmLabel: 'yes', onConfirm}, input, skipConfirmation);
		},
	};
}

/** Commands that add, remove and replace replicas while the chat stays online. */
export const machineCommands = {
	add: machineCommand(
		'add machines as replicas: two at a time, to tolerate one more failure',
		'/add dog.example.org:7100 eel.example.org:7100',
		'addresses',
		'Add',
		addresses => ({leaving: [], addresses}),
	),
	remove: machineCommand(
		'remove replicas from the cluster, two at a time',
		'/remove r3 r4',
		'replicas',
		'Remove',
		leaving => ({leaving, addresses: []}),
	),
	replace: machineCommand(
		'replace a replica with another machine',
		'/replace r2 dog.example.org:7100',
		'replica and address',
		'Replace',
		// Also accept the CLI's syntax: r2=dog.example.org:7100
		words => {
			const parts = words.flatMap(word => word.split('='));
			const leaving = parts.filter((_, index) => index % 2 === 0);
			return {leaving, addresses: leaving.map((_, index) => parts[2 * index + 1] ?? '')};
		},
	),
} as const satisfies Readonly<Record<string, SlashCommand>>;
