import type {UiState} from './state.ts';
import {type ThemeChoice, themeChoices} from './theme.ts';

/** A setting that `/set` changes. `SettingsFile` saves the theme and the notices. */
export type Setting = {
	readonly description: string;
	readonly values: readonly string[];
	readonly get: (state: UiState) => string;
	/** Returns the state change for `value`, which must be one of `values`. */
	readonly set: (state: UiState, value: string) => Partial<UiState>;
};

const onOff = ['on', 'off'] as const;
const switchText = (isOn: boolean) => (isOn ? 'on' : 'off');

/** All settings: `/set`, its completion and docs/keys.md are derived from this table. */
const settings = {
	theme: {
		description: 'colours; auto follows the background of the terminal',
		values: themeChoices,
		get: ({theme}) => theme,
		set: (_, value) => ({theme: value as ThemeChoice}),
	},
	notices: {
		description: 'show replica events, joins and leaves in the chat',
		values: onOff,
		get: ({hasNotices}) => switchText(hasNotices),
		set: (_, value) => ({hasNotices: value === 'on'}),
	},
	bell: {
		description: 'ring for mentions and private messages; set per room',
		values: onOff,
		get: ({isMuted}) => switchText(!isMuted),
		set: (_, value) => ({isMuted: value === 'off'}),
	},
	mouse: {
		description: 'the wheel scrolls, and text is selected with Shift',
		values: onOff,
		get: ({isMouseOn}) => switchText(isMouseOn),
		set: (_, value) => ({isMouseOn: value === 'on'}),
	},
} as const satisfies Readonly<Record<string, Setting>>;

export type SettingName = keyof typeof settings;
export const settingNames = Object.keys(settings) as readonly SettingName[];
export const settingOf = (name: SettingName): Setting => settings[name];
export const isSetting = (name: string): name is SettingName => Object.hasOwn(settings, name);
