import {mkdirSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import * as v from 'valibot';
import {userDirectory} from '../../source/common/user-directory.ts';
import type {Screen} from '../../source/screen/screen-controller.ts';
import {themeChoices} from '../../source/screen/theme.ts';

const schema = v.partial(
	v.object({
		chatView: v.picklist(['chat', 'split']),
		theme: v.picklist(themeChoices),
		hasNotices: v.boolean(),
		hasSidebar: v.boolean(),
		notifier: v.nullable(v.string()),
	}),
);
type SavedSettings = v.InferOutput<typeof schema>;
const names = Object.keys(schema.entries) as ReadonlyArray<keyof SavedSettings>;

/** Persists the settings that apply to all conversations across restarts. An invalid file is ignored. */
export class SettingsFile {
	readonly #path = join(userDirectory('STATE'), 'settings.json');

	read(): SavedSettings {
		try {
			return v.parse(schema, JSON.parse(readFileSync(this.#path, 'utf8')));
		} catch {
			return {};
		}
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
				if (state[name] !== before[name]) this.#write({...this.read(), [name]: state[name]});
			before = state;
		});
	}

	#write(settings: SavedSettings): void {
		const temporary = `${this.#path}.${process.pid}`;
		try {
			mkdirSync(dirname(this.#path), {recursive: true, mode: 0o700});
			writeFileSync(temporary, `${JSON.stringify(settings)}\n`);
			renameSync(temporary, this.#path);
		} catch {}
	}
}
