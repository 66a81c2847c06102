import type {ReplicaId} from '../../../source/consensus/index.ts';
import {SimulatedClient} from '../simulated-client.ts';
import type {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';
import {InvariantViolation} from './invariant-checker.ts';

/** Twice the ten seconds of docs/limits.md, since the old vote of a faulty replica can start them again. */
const erasureUnits = 20_000 / msPerUnit;
/** The number of long messages that fill more than one section of the chat log. */
const longMessages = 24;

/**
 * Requires that, after a quiet spell, no file of these replicas holds a text that was deleted or redacted.
 */
export async function requireErased(simulation: Simulation, ids: readonly ReplicaId[]): Promise<void> {
	const {checker, eventQueue, machines} = simulation;
	// The quotes keep a text from matching a longer one.
	const texts = checker.erasedTexts.map(text => JSON.stringify(text));
	if (texts.length === 0) return;
	const findRemnant = () => {
		for (const [path, content] of ids.flatMap(id => [...machines[id]!.disk.contents()])) {
			const text = texts.find(each => content.includes(each));
			if (text !== undefined) return `${path} still holds ${text.slice(0, 40)}`;
		}

		return undefined;
	};
	const end = eventQueue.now + erasureUnits;
	while (findRemnant() && eventQueue.now < end) await simulation.advance(200);
	const remnant = findRemnant();
	if (remnant) throw new InvariantViolation('a deleted text leaves every file', remnant);
}

/**
 * Fills several sections of the chat log through these replicas, and deletes messages from them in a random
 * order.
 */
export async function deleteAcrossSections(simulation: Simulation, ids: readonly ReplicaId[]): Promise<void> {
	const {checker, random} = simulation;
	const author = new SimulatedClient(simulation, 'author', ids);
	const positions: number[] = [];
	for (let count = 0; count < longMessages; count++) {
		author.submit(`long ${count} ${'x'.repeat(3900)}`, {room: '#ops'});
		await simulation.until(() => !author.isWaiting);
		positions.push(checker.messageTexts.length - 1);
	}

	for (let count = 0; count < longMessages / 3; count++) {
		const [position] = positions.splice(random.below(positions.length), 1);
		author.submit(undefined, {reference: {kind: 'delete', position: position!}});
		await simulation.until(() => !author.isWaiting);
	}

	simulation.cover('texts were deleted in several sections of the log');
}
