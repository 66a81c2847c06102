import {join} from 'node:path';
import * as v from 'valibot';
import {userDirectory} from '../../source/common/user-directory.ts';
import type {Screen} from '../../source/screen/screen-controller.ts';
import {themeChoices} from '../../source/screen/theme.ts';
import {StateFile} from './state-file.ts';

/** An invalid setting counts as unset. */
const setting = <Value>(type: v.GenericSchema<Value>) => v.fallback(v.optional(type), undefined);
const schema = v.object({
	chatView: setting(v.picklist(['chat', 'split'])),
	theme: setting(v.picklist(themeChoices)),
	hasNotices: setting(v.boolean()),
	hasSidebar: setting(v.boolean()),
	isMouseOn: setting(v.boolean()),
	notifier: setting(v.nullable(v.string())),
});
type SavedSettings = v.InferOutput<typeof schema>;
const names = Object.keys(schema.entries) as ReadonlyArray<keyof SavedSettings>;

/** Persists the settings that apply to all conversations across restarts. */
export class SettingsFile {
	readonly #file = new StateFile(join(userDirectory('STATE'), 'settings.json'));
	readonly problem = this.#file.problem;

	read(): SavedSettings {
		return this.#file.read(value => v.parse(schema, value)) ?? {};
	}

	/**
	 * Saves each setting when the user changes it. Defaults are not saved, as they depend on how the TUI
	 * starts.
	 */
	saveChangesOf(screen: Screen): void {
		let before = screen.state;
		screen.subscribe(() => {
			const {state} = screen;
			for (const name of names)
				if (state[name] !== before[name]) this.#file.write({...this.read(), [name]: state[name]});
			before = state;
		});
	}
}
