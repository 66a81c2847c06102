import {otherClientCount, type ScreenInput, undecidedMessages} from '../cluster-view.ts';
import type {ConfirmedAction} from '../effects.ts';
import {withLineInHistory} from '../input-history.ts';
import {type DialogState, faultIn, normalMode, type Question} from '../modes.ts';
import {showsChat} from '../screen-size.ts';
import {
	applicablePart,
	confirmationOf,
	describeFault,
	type Fault,
	isElsewhere,
} from '../slash-commands/fault-dialogs.ts';
import {current, type LoadState, type UiState, type UpdateResult} from '../state.ts';
import {showView} from './display.ts';
import {showError, withCommandEvent, withEffects, withoutReference, withToast} from './results.ts';

const quitConfirmMs = 2000;

type ActionDialog = Question & {readonly onConfirm: ConfirmedAction};

/**
 * Opens a dialog with Cancel preselected, so a stray Enter is harmless. If `isConfirmed` is set, the action
 * runs immediately instead, unless it would make the chat unavailable.
 */
export function ask(
	state: UiState,
	question: ActionDialog,
	input: ScreenInput,
	isConfirmed = false,
): UpdateResult {
	if (isConfirmed && !question.stopsService) return runConfirmed(state, question.onConfirm, input);
	return openDialog(state, question);
}

export const openDialog = (state: UiState, question: Question): UpdateResult =>
	withEffects({...state, toast: null, mode: {type: 'dialog', selectedButton: 'cancel', ...question}});

export const cancelDialog = (state: UiState, input: ScreenInput): UpdateResult =>
	withEffects({...withToast(state, 'cancelled', input), mode: normalMode});

export function confirmFault(
	state: UiState,
	fault: Fault,
	input: ScreenInput,
	isConfirmed = false,
): UpdateResult {
	const confirmation = confirmationOf(fault, input);
	if ('refusal' in confirmation) return showError(state, confirmation.refusal, input);
	const hasAdvice = fault.kind === 'restart' && fault.ids.some(id => isElsewhere(id, input));
	return ask(state, {...confirmation, onConfirm: {type: 'fault', fault}}, input, isConfirmed && !hasAdvice);
}

/**
 * Updates an open dialog to reflect the current cluster state. If the effect of a fault has changed, the
 * selection returns to Cancel; if the fault is no longer possible, the dialog closes.
 */
export function refreshDialog(state: UiState, input: ScreenInput): UiState {
	const {mode} = state;
	if (mode.type !== 'dialog') return state;
	const {onConfirm, selectedButton} = mode;
	if (onConfirm.type === 'quit')
		return {...state, mode: {type: 'dialog', selectedButton, ...quitDialog(state, input)}};
	if (onConfirm.type !== 'fault') return state;
	const confirmation = confirmationOf(onConfirm.fault, input);
	if ('refusal' in confirmation)
		return {...withToast(state, confirmation.refusal, input, true), mode: normalMode};
	const [effect] = confirmation.lines;
	const isSame = effect === mode.lines[0] && confirmation.title === mode.title;
	const button = isSame ? selectedButton : 'cancel';
	return {...state, mode: {type: 'dialog', selectedButton: button, ...confirmation, onConfirm}};
}

/**
 * Points a fault dialog at the replica whose id was typed, or at all for `a`. Returns null for other text.
 */
export function chooseReplicas(
	state: UiState,
	dialog: DialogState,
	text: string,
	input: ScreenInput,
): UpdateResult | null {
	const fault = faultIn(dialog);
	const ids = input.monitor.replicas.map(({id}) => id);
	const chosen = text === 'a' ? ids : ids.filter(id => String(id) === text);
	return fault === null || chosen.length === 0 ? null : confirmFault(state, {...fault, ids: chosen}, input);
}

/** Ctrl+C moves a draft to the history, cancels a reply or an edit, or else quits if it is pressed twice. */
export function interrupt(state: UiState, input: ScreenInput): UpdateResult {
	if (current(state).line.text !== '' && showsChat(state.view))
		return withEffects(withToast(withLineInHistory(state), 'cleared; ↑ brings it back', input));
	if (current(state).line.reference !== null && showsChat(state.view))
		return withEffects(withoutReference(state));

	if (input.info.browser) return withEffects(state);
	if (state.quitArmedUntil > input.now)
		return ask(state, quitDialog(state, input), input, dependentClientCount(state, input) === 0);
	const undecided = undecidedMessages(input.client).length;
	const stop = input.info.ownsReplicas ? ' and stops the replicas; /quit can leave them running' : '';
	const warning = undecided === 0 ? stop : ` (${undecided} of your messages not delivered yet)`;
	return withEffects({
		...withToast(state, `Ctrl+C again quits${warning}`, input),
		quitArmedUntil: input.now + quitConfirmMs,
	});
}

export const isRunning = (load: LoadState | null): boolean => load !== null && load.endedAt === null;

/** Stops the load and waits for the requests in flight. A second call closes the view immediately. */
export function stopLoad(state: UiState, input: ScreenInput): UpdateResult {
	if (isRunning(state.load) && !state.load!.isStopping) {
		const load: LoadState = {...state.load!, isStopping: true};
		return withEffects(withToast({...state, load}, 'stopping: waiting for the requests in flight', input), {
			type: 'stopBatch',
		});
	}

	return input.info.hasChat
		? withEffects(showView(state, state.chatView))
		: withEffects(state, {type: 'quit'});
}

/** Number of other clients connected to replicas that would stop when this process exits. */
function dependentClientCount({load}: UiState, input: ScreenInput): number {
	const ownClients = isRunning(load) ? load!.clients : 0;
	return input.info.ownsReplicas ? Math.max(0, otherClientCount(input) - ownClients) : 0;
}

/** Quits, asking first if the user has undecided messages or this process started the replicas. */
export const confirmQuit = (state: UiState, input: ScreenInput): UpdateResult =>
	ask(
		state,
		quitDialog(state, input),
		input,
		undecidedMessages(input.client).length === 0 && !input.info.ownsReplicas,
	);

/** Handles `q`. A chat always asks first, because the user may be typing a message in the wrong view. */
export const quitFromPanes = (state: UiState, input: ScreenInput): UpdateResult =>
	input.info.isMonitor ? confirmQuit(state, input) : ask(state, quitDialog(state, input), input);

function quitDialog(state: UiState, input: ScreenInput): ActionDialog {
	const undecided = undecidedMessages(input.client).length;
	const others = dependentClientCount(state, input);
	const {ownsReplicas} = input.info;
	return {
		title: 'Quit?',
		lines: [
			...(ownsReplicas ? ['The replicas were started here. You can stop them or leave them running.'] : []),
			...(others === 0
				? []
				: [
						`${others} other ${others === 1 ? 'client is' : 'clients are'} connected: if the replicas stop, they lose the chat too.`,
					]),
			...(undecided === 0
				? []
				: [`${undecided} of your messages ${undecided === 1 ? 'is' : 'are'} not delivered yet.`]),
		],
		confirmLabel: ownsReplicas ? 'stop them' : 'quit',
		onConfirm: {type: 'quit'},
		...(ownsReplicas && {
			alternative: {label: 'leave running', onConfirm: {type: 'quit', leavesReplicas: true}},
		}),
	};
}

export function runConfirmed(state: UiState, confirmed: ConfirmedAction, input: ScreenInput): UpdateResult {
	if (confirmed.type !== 'fault') return withEffects(state, confirmed);
	const fault = applicablePart(confirmed.fault, input);
	const next = withCommandEvent({...state, followsLeader: true}, describeFault(fault), input);
	return withEffects(withToast(next, `${describeFault(fault)} …`, input), {type: 'fault', fault});
}
