import {fstatSync} from 'node:fs';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {readFiltered} from '../../source/chat/client/reading/filtered-reads.ts';
import type {ConnectionStatus} from '../../source/chat/client/store/client-store.ts';
import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import type {Presence, ReadRequest} from '../../source/chat/model/protocol/events.ts';
import {maxTextBytes} from '../../source/chat/model/protocol/limits.ts';
import {mainRoom} from '../../source/chat/model/state/rooms.ts';
import {messageOf} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {Context} from '../cluster/context.ts';
import {exitWithoutReader, printJson} from '../output.ts';
import {readLines} from './input-lines.ts';
import {
	parseJsonInput,
	printConnection,
	type ScriptMessage,
	toJsonEvent,
	toJsonMessage,
} from './json-lines.ts';
import {forever, ScriptClient} from './script-client.ts';

/** The maximum length of a JSON line. Each byte of a text may be escaped to six, as in `\u0000`. */
const maxJsonBytes = 6 * maxTextBytes + 100;

/** Describes a failed read. The client's own reason for closing would call it a message. */
const readProblem = (error: unknown): string =>
	error instanceof ClientError && error.code === 'closed'
		? 'exited before the read was answered'
		: messageOf(error);

/** The chat for bots: input and output are JSON objects, one per line. See docs/json.md. */
export class JsonMode {
	readonly #script: ScriptClient;
	readonly #isReadOnly: boolean;
	#away: string | null = null;
	#printedPeople: readonly Presence[] | null = null;
	#connectionDescription = '';
	#exitCode: number = exitCodes.success;

	constructor(context: Context, credentials: Credentials) {
		this.#isReadOnly = context.flags.readOnly;
		this.#script = new ScriptClient(context, {
			credentials,
			withGroups: context.flags.groups,
			print: messages => {
				for (const message of messages) printJson(toJsonEvent(message));
			},
			onRedacted: redactions => {
				for (const [position, by] of redactions) printJson({type: 'redacted', position, by});
			},
			onConnectionStatus: status => this.#printConnection(status),
			onRenamed: () => this.#publishPresence(),
		});
		this.#script.connection.client.store.subscribe(() => this.#printPeople());
	}

	/** Resolves like `ScriptClient.run`. */
	run(): Promise<number> {
		// Service managers connect standard input to /dev/null, whose end is no reason to stop listening.
		const onlyListens = !process.stdin.isTTY && fstatSync(0).isCharacterDevice();
		if (onlyListens) exitWithoutReader();
		return this.#script.run(async () => {
			this.#publishPresence();
			// Claim the nick now, because an unclaimed nick cannot receive private messages.
			void this.#script.session.open();
			for await (const line of readLines(process.stdin, maxJsonBytes)) {
				if ('problem' in line) this.#fail(line.number, `${line.problem}; it was not sent`);
				else if (line.text.trim() !== '') await this.#perform(line.number, line.text);
			}

			return onlyListens ? forever() : this.#exitCode;
		});
	}

	async #perform(lineNumber: number, text: string): Promise<void> {
		const {message, problem, state, wanted} = parseJsonInput(text);
		if (problem) return this.#fail(lineNumber, problem);
		if (message) return this.#send(lineNumber, message);
		if (wanted)
			return this.#read(lineNumber, wanted).catch(error => this.#fail(lineNumber, readProblem(error)));
		if (!state)
			return this.#fail(lineNumber, 'is not a JSON object of the form {"text": "hello"}; it was not sent');
		this.#away = state.away;
		this.#publishPresence();
	}

	async #send(lineNumber: number, message: ScriptMessage): Promise<void> {
		const result = await this.#script.send(message);
		if (result.status !== 'ok') return this.#fail(lineNumber, result.reason, result.status);
		printJson({type: 'result', line: lineNumber, status: 'ok', position: result.position, reason: null});
	}

	/** The room `@bob` selects the private conversation with bob. */
	async #read(lineNumber: number, filters: ReadRequest): Promise<void> {
		const script = this.#script;
		const {client} = script.connection;
		// The user's own name drops out of a group's, as it does in a message to it.
		const room = filters.room && script.conversationOf({nick: '', target: {room: filters.room}});
		const found = await readFiltered(
			client,
			{...filters, ...(room && {room})},
			each => script.conversationOf(each),
			// The timeout applies to each part, because a whole search may take longer.
			part => script.connection.withTimeout(client.store.read(part)),
		);
		printJson({
			type: 'history',
			line: lineNumber,
			messages: script.withConversations(found).map(toJsonMessage),
		});
	}

	#fail(lineNumber: number, reason: string, status = 'failed'): void {
		this.#exitCode = exitCodes.failure;
		printJson({type: 'result', line: lineNumber, status, position: null, reason});
	}

	#publishPresence(): void {
		const {connection, session} = this.#script;
		if (!this.#isReadOnly)
			connection.client.setPresence([{nick: session.nick, rooms: [mainRoom], away: this.#away}]);
	}

	#printPeople(): void {
		const {people} = this.#script.connection.client.store.getSnapshot();
		if (people !== this.#printedPeople) printJson({type: 'people', people});
		this.#printedPeople = people;
	}

	#printConnection(status: ConnectionStatus): void {
		// The first status arrives while the client is being constructed.
		const cluster = this.#script?.connection.client.clusterId;
		if (status.description !== this.#connectionDescription) printConnection(status, cluster);
		this.#connectionDescription = status.description;
	}
}
