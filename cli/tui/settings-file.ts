import {join} from 'node:path';
import * as v from 'valibot';
import {userDirectory} from '../../source/common/files/user-directory.ts';
import type {Screen} from '../../source/screen/screen-controller.ts';
import {themeChoices} from '../../source/screen/text/theme.ts';
import {StateFile} from '../saved/state-file.ts';

const settings = {
	chatView: v.picklist(['chat', 'split']),
	theme: v.picklist(themeChoices),
	hasNotices: v.boolean(),
	hasSidebar: v.boolean(),
	isMouseOn: v.boolean(),
	notifier: v.nullable(v.string()),
};
const names = Object.keys(settings) as ReadonlyArray<keyof typeof settings>;
const known = v.partial(v.object(settings));
type SavedSettings = v.InferOutput<typeof known>;
/** A later release may add settings within the same format, so unknown ones stay in the file. */
const whole = v.partial(v.looseObject(settings));
/** An invalid setting counts as unset. */
const salvaged = v.pipe(
	v.record(v.string(), v.unknown()),
	v.transform(saved => Object.entries(saved).filter(entry => v.is(whole, Object.fromEntries([entry])))),
	v.transform((entries): SavedSettings => Object.fromEntries(entries)),
);

/** Persists the settings that apply to all conversations across restarts. */
export class SettingsFile {
	readonly #file = new StateFile(join(userDirectory('STATE'), 'settings.json'), {whole, salvaged});
	readonly problem = this.#file.problem;

	read(): SavedSettings {
		return v.parse(known, this.#load());
	}

	/**
	 * Returns all valid entries. They replace a damaged file, which would otherwise be reported at every start.
	 */
	#load(): object {
		const saved = this.#file.read() ?? {};
		if (this.#file.isDamaged) this.#file.write(saved);
		return saved;
	}

	/** Saves only what the user changes, because the defaults depend on how the TUI starts. */
	saveChangesOf(screen: Screen): void {
		let before = screen.state;
		screen.subscribe(() => {
			const {state} = screen;
			for (const name of names)
				if (state[name] !== before[name]) this.#file.write({...this.#load(), [name]: state[name]});
			before = state;
		});
	}
}
