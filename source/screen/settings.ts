import {notifyLevelOf} from './conversations.ts';
import {type NotifyLevel, notifyLevels, type UiState} from './state.ts';
import {type ThemeChoice, themeChoices} from './text/theme.ts';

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

const onOff = (field: 'hasNotices' | 'hasSidebar' | 'isMouseOn', description: string): Setting => ({
	description,
	values: ['on', 'off'],
	get: state => (state[field] ? 'on' : 'off'),
	set: (_, value) => ({[field]: value === 'on'}),
});

/** All settings: `/set`, its completion and docs/keys.md are derived from this table. */
const settings = {
	theme: {
		description: 'colours; auto follows the background of the terminal',
		values: themeChoices,
		get: ({theme}) => theme,
		set: (_, value) => ({theme: value as ThemeChoice}),
	},
	notices: onOff('hasNotices', 'show joins, leaves and server incidents in the chat'),
	sidebar: onOff('hasSidebar', 'list rooms and people beside the chat, if the window is wide enough'),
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
	mouse: onOff('isMouseOn', 'the wheel scrolls, and text is selected with Shift'),
} as const satisfies Readonly<Record<string, Setting>>;

export type SettingName = keyof typeof settings;
export const settingNames = Object.keys(settings) as readonly SettingName[];
export const settingOf = (name: SettingName): Setting => settings[name];
export const isSetting = (name: string): name is SettingName => Object.hasOwn(settings, name);
export const shownValuesOf = ({placeholder, values}: Setting): readonly string[] =>
	placeholder === undefined ? values : [placeholder, ...values];
