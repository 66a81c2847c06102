import {includesName} from '../../chat/model/people/names.ts';
import {ignoredNicks, unignore} from '../update/ignoring.ts';
import {showNotice, withEffects} from '../update/results.ts';
import {choice, nickChoices} from './arguments.ts';
import type {SlashCommand} from './command.ts';

const withoutAt = (nick: string): string => nick.replace(/^@(?=.)/, '');

/** Commands that keep people from claiming the user's attention. */
export const ignoringCommands = {
	ignore: {
		description: 'no bell or unread count from a person; or list them',
		arguments: [{name: 'nick', isOptional: true, choices: nickChoices}],
		example: '/ignore bob',
		refusal: ({state, texts: {nick = ''}}) =>
			includesName(state.ownNicks, withoutAt(nick)) ? 'you cannot ignore yourself' : null,
		run: ({state, input, texts: {nick}}) => {
			if (nick !== undefined) return withEffects(state, {type: 'ignore', nick: withoutAt(nick)});
			const nicks = ignoredNicks(state).join(', ');
			const text =
				nicks === ''
					? 'nobody is ignored; /ignore NICK ignores a person on this device'
					: `ignored on this device: ${nicks}; /unignore NICK undoes that`;
			return showNotice(state, text, input);
		},
	},
	unignore: {
		description: 'stop ignoring a person',
		arguments: [{name: 'nick', choices: state => ignoredNicks(state).map(nick => choice(nick))}],
		example: '/unignore bob',
		run: ({state, input, texts: {nick = ''}}) => unignore(state, withoutAt(nick), input),
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;
