import {
	type Replay,
	replayInputs as replayFile,
} from '../../source/chat/server/monitoring/input-recording.ts';
import {fullViewName} from '../../source/consensus/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {printLines} from '../output.ts';

/** `paxos-chat replay FILE`: replays a trace on the consensus core. Exits with 1 if any output differs. */
export async function replay([path = '']: readonly string[], flags: Flags): Promise<number> {
	const result = await replayFile(path);
	printLines(flags.json ? [JSON.stringify(result)] : formatReplay(result));
	return result.ok ? 0 : 1;
}

function formatReplay({lives, steps, torn, replica, broken, difference}: Replay): readonly string[] {
	const lines = torn.map(line => `line ${line} is incomplete because its process was killed: skipped`);
	if (broken) lines.push(`line ${broken.line}: ${broken.text}, as recorded`);
	const {id, role, view, delivered} = replica;
	lines.push(`r${id}: ${role} in view ${fullViewName(view)}, delivered up to slot ${delivered}`);
	const summary = `${steps} inputs in ${lives === 1 ? 'one run' : `${lives} runs`}`;
	lines.push(
		difference
			? `DIFFERENT: line ${difference.line}, ${difference.text}`
			: `ok: ${summary}, every output as recorded`,
	);
	return lines;
}
