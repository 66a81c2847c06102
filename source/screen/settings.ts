import {notifyLevelOf} from './conversations.ts';
import {type NotifyLevel, notifyLevels, type UiState} from './state.ts';
import {type ThemeChoice, themeChoices} from './theme.ts';

/** A setting that `/set` changes. `SettingsFile` saves those that apply to all conversations. */
export type Setting = {
	readonly description: string;
	readonly values: readonly string[];
	/** If set, any other value is accepted too, and this word stands for it in the help. */
	readonly placeholder?: string;
	readonly get: (state: UiState) => string;
	/** Returns the state change for a valid `value`. */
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
		description: 'show joins, leaves and server incidents in the chat',
		values: onOff,
		get: ({hasNotices}) => switchText(hasNotices),
		set: (_, value) => ({hasNotices: value === 'on'}),
	},
	sidebar: {
		description: 'list rooms and people beside the chat, if the window is wide enough',
		values: onOff,
		get: ({hasSidebar}) => switchText(hasSidebar),
		set: (_, value) => ({hasSidebar: value === 'on'}),
	},
	notify: {
		description: 'which messages ring the bell and notify you; set per room',
		values: notifyLevels,
		get: state => notifyLevelOf(state.conversation, state),
		set: (state, value) => ({
			notifyLevels: new Map(state.notifyLevels).set(state.conversation, value as NotifyLevel),
		}),
	},
	notifier: {
		description: 'a program that shows notifications, such as notify-send',
		values: ['off'],
		placeholder: 'PROGRAM',
		get: ({notifier}) => notifier ?? 'off',
		set: (_, value) => ({notifier: value === 'off' ? null : value}),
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
/** Returns the values of a setting as the help lists them. */
export const shownValuesOf = ({placeholder, values}: Setting): readonly string[] =>
	placeholder === undefined ? values : [placeholder, ...values];
