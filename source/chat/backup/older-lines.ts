import {nameKeyOf} from '../protocol/names.ts';
import {decodeLogLines, encodeLogLine} from '../state/log-lines.ts';
import {oldestLogVersion} from '../state/log-version.ts';
import {noMembers} from '../state/members.ts';

/** The parts of a line of log version 17 that differ from the current format. */
type OlderLine = {
	readonly text?: string;
	readonly client: string;
	readonly openSession?: OlderRequest;
	readonly declined?: {readonly denial: string};
	readonly evicted?: readonly string[];
	readonly logVersion?: number;
	readonly state?: OlderState;
};

type OlderRequest = {
	readonly client: string;
	readonly nick: string;
	readonly person?: string;
	readonly nameKey: string;
	/** Absent in an administrative change. */
	readonly claimsName?: boolean;
};

type OlderState = {
	readonly sessions: ReadonlyArray<
		readonly [client: string, ...counters: [number, string, number, number, number], ...opener: OlderOpener]
	>;
	readonly members: {readonly members: readonly OlderPerson[]; readonly strangers: readonly OlderPerson[]};
	readonly references: {readonly recent: readonly Writer[]};
	readonly logVersion: object;
};

type OlderOpener = [nick: string, person: string, ...rest: unknown[]];
type OlderPerson = readonly [person: string, messages: number, ...nameKeys: string[]];
type Writer = {readonly person: string; readonly nick: string};

/**
 * Converts the lines of a chat.log of log version 17, in order. In that format, a person is a single key, a
 * message does not name its author, and the state has only the keys of a person's names. The requests that
 * opened the sessions supply what is missing.
 */
export class OlderLines {
	/** The person and the nick of each session, by session id. */
	readonly #sessions = new Map<string, Writer>();
	/** How each person has spelled each of their names, by name key. */
	readonly #spellings = new Map<string, Map<string, string>>();
	/** The name keys of each person's first name and of the nicks that they changed to, oldest first. */
	readonly #nicks = new Map<string, readonly string[]>();

	/** Returns complete lines in the current format, or undefined if any of them is invalid. */
	convert(text: string): string | undefined {
		try {
			const lines = text.split('\n').slice(0, -1);
			const converted = lines.map(line => `${JSON.stringify(this.#convertLine(JSON.parse(line)))}\n`);
			return decodeLogLines(converted.join(''))?.map(encodeLogLine).join('');
		} catch {
			// The lines are validated only after the conversion, which a damaged line can make throw.
			return undefined;
		}
	}

	#convertLine(line: OlderLine): object {
		const {client, declined, evicted = [], openSession, state} = line;
		if ('text' in line) return {author: this.#sessions.get(client)?.person ?? '', ...line};
		if (openSession) return {...line, openSession: this.#convertRequest(openSession)};
		if (declined) return {...line, declined: {...declined, denial: convertDenial(declined.denial)}};
		if (state) return {...line, state: this.#convertState(state)};
		for (const each of evicted) this.#sessions.delete(each);
		return 'logVersion' in line ? {...line, logVersion: oldestLogVersion} : line;
	}

	#convertRequest({person, ...request}: OlderRequest): object {
		if (person === undefined) return request;
		const converted = {...request, device: person};
		const {claimsName, client, nameKey, nick} = request;
		if (claimsName === undefined) return converted;
		const previous = this.#sessions.get(client);
		this.#sessions.set(client, {person, nick});
		if (!claimsName) return converted;
		this.#rememberSpelling(person, nameKey, nick);
		// `/nick` reopened a session under another name, whereas a bot or a second `--nick` had its own session.
		const isRename = previous?.person === person && previous.nick !== nick;
		const nicks = this.#nicks.get(person) ?? [];
		if (isRename || nicks.length === 0)
			this.#nicks.set(person, [...nicks.filter(key => key !== nameKey), nameKey]);
		return isRename ? {...converted, intent: 'rename'} : converted;
	}

	#convertState(state: OlderState): object {
		this.#sessions.clear();
		const sessions = state.sessions.map(row => {
			const [client, , , , , , nick, person, ...rest] = row;
			this.#sessions.set(client, {person, nick});
			// The person's only device has the same id as the person.
			return [...row.slice(0, 8), person, ...rest.slice(0, 3), ...rest.slice(3).map(convertDenial)];
		});
		// A trimmed log starts with a state, and lacks the requests that claimed the names in it.
		for (const {person, nick} of [...state.references.recent, ...this.#sessions.values()])
			this.#rememberSpelling(person, nameKeyOf(nick), nick);
		const members = state.members.members.map(row => this.#convertPerson(row));
		const strangers = state.members.strangers.map(row => this.#convertPerson(row));
		const renamed = [...members, ...strangers].flatMap(([person, , ...names]) =>
			names.some(([, , kind]) => kind === 'former') ? [person] : [],
		);
		return {
			...state,
			sessions,
			members: {...noMembers, ...state.members, members, strangers, renamed},
			logVersion: {...state.logVersion, version: oldestLogVersion},
		};
	}

	#convertPerson([person, messages, ...keys]: OlderPerson) {
		// A name that the person no longer owns was either refused or released.
		const owned = this.#nicks.get(person)?.filter(key => keys.includes(key)) ?? [];
		const nicks = owned.length > 0 ? owned : keys.slice(0, 1);
		this.#nicks.set(person, nicks);
		const names = keys.map(key => {
			const kind = key === nicks.at(-1) ? 'nick' : nicks.includes(key) ? 'former' : 'alias';
			return [key, this.#spellings.get(person)?.get(key) ?? key, kind] as const;
		});
		return [person, messages, ...names] as const;
	}

	#rememberSpelling(person: string, nameKey: string, nick: string): void {
		this.#spellings.set(person, (this.#spellings.get(person) ?? new Map()).set(nameKey, nick));
	}
}

const convertDenial = (denial: unknown): unknown => (denial === 'messageTooOld' ? 'messageUnknown' : denial);
