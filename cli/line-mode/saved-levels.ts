import {join} from 'node:path';
import * as v from 'valibot';
import {renameLevels} from '../../source/screen/conversations.ts';
import {notifyLevels, type UiState} from '../../source/screen/state.ts';
import {StateFile} from '../saved/state-file.ts';

const levels = v.optional(v.array(v.tuple([v.string(), v.picklist(notifyLevels)])), []);
const schemas = {
	whole: v.looseObject({notifyLevels: levels}),
	salvaged: v.looseObject({notifyLevels: v.fallback(levels, [])}),
};

/** Saves the results of `/set notify` among the TUI's state, and leaves the rest of that as it is. */
export class SavedLevels {
	readonly problem: Promise<string>;
	readonly #file: StateFile<v.InferOutput<typeof schemas.whole>>;

	constructor(directory: string) {
		this.#file = new StateFile(join(directory, 'state.json'), schemas);
		this.problem = this.#file.problem;
	}

	/** Stores only the levels that differ from `before`, because another window may have saved newer ones. */
	save(before: UiState['notifyLevels'], {notifyLevels: now, renames}: UiState): void {
		const earlier = renameLevels(before, renames);
		const changed = [...now].filter(([name, level]) => level !== earlier.get(name));
		if (changed.length === 0) return;
		const saved = this.#file.read() ?? {position: 0, notifyLevels: []};
		const kept = renameLevels(new Map(saved.notifyLevels), renames);
		this.#file.write({...saved, notifyLevels: [...new Map([...kept, ...changed])]});
	}
}
