import * as v from 'valibot';
import {recall, remember} from '../tab-storage.ts';

const runSchema = v.object({
	/** The URL fragment that replays the run. */
	href: v.pipe(v.string(), v.startsWith('#')),
	label: v.string(),
	/** The reader's moves, spelled so that a run starts with the text of every run that it continues. */
	moves: v.string(),
});
const storedSchema = v.pipe(v.string(), v.parseJson(), v.array(runSchema));

type KeptRun = v.InferOutput<typeof runSchema>;

/** The reader's runs of one challenge, or of the real chat, in this tab. */
export class KeptRuns {
	readonly #name: string;
	#runs: readonly KeptRun[];

	constructor(name: string) {
		this.#name = name;
		this.#runs = v.parse(v.fallback(storedSchema, []), recall(name));
	}

	get current(): KeptRun | undefined {
		return this.#runs[0];
	}

	/** The other runs, latest first. */
	get earlier(): readonly KeptRun[] {
		return this.#runs.slice(1);
	}

	/** Makes `run` the current one. An earlier run is forgotten only if another one has all of its moves. */
	keep(run: KeptRun): void {
		const others = this.#runs.filter(({moves}) => !run.moves.startsWith(moves));
		const isContinued = (one: KeptRun) =>
			others.some(each => each !== one && each.moves.startsWith(one.moves));
		this.#runs = [run, ...others.filter(each => !isContinued(each))];
		remember(this.#name, JSON.stringify(this.#runs));
	}
}
