import {once} from 'node:events';
import {existsSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {type AddressInfo, connect, createServer} from 'node:net';
import {join} from 'node:path';
import {pipeline} from 'node:stream';
import {beforeAll, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {type FlagTexts, parseFlags} from '../../cli/arguments/flags.ts';
import {loadContext} from '../../cli/cluster/cluster-flags.ts';
import {credentialsOf} from '../../cli/cluster/credentials.ts';
import {selectPerson} from '../../cli/cluster/select-person.ts';
import {acceptInvitation} from '../../cli/commands/join.ts';
import type {Client} from '../../source/chat/client/client.ts';
import type {Credentials} from '../../source/chat/client/credentials.ts';
import {type DecodedInvitation, identityOfInvitation} from '../../source/chat/client/invitation.ts';
import {readConfig} from '../../source/chat/config.ts';
import {ensureCertificate} from '../../source/chat/directory/certificate.ts';
import {keyDirectory, shortHash} from '../../source/chat/directory/chat-folder.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import {invitationHashOf, newWord} from '../../source/chat/protocol/identity.ts';
import {defaultChat, joinedChats} from '../../source/common/config-path.ts';
import {UserError} from '../../source/common/errors.ts';
import {pinOf} from '../../source/common/sockets/key-pin.ts';
import {writeUserFile} from '../../source/common/user-file.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {failLookup, replaceResolver} from '../support/resolver.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

let nickCount = 0;
const newNick = () => `user${nickCount++}`;

/** Starts a chat with TLS, and a relay through which a forged invitation can reach it. */
async function startChat(open: boolean) {
	const replicas = await InProcessCluster.create(0);
	const [address] = replicas.config.replicas;
	const data = replicas.dataDirectory(0);
	const settings = {f: 0, replicas: [address], tls: true, open, writeBytesPerSecond: 0};
	writeFileSync(replicas.configPath, JSON.stringify(settings));
	await ensureCertificate(replicas.configPath, {data});
	const cluster = readConfig(replicas.configPath);
	await replicas.start(0, {cluster});
	const relay = closeAfterTest(createServer(socket => pipeline(socket, connect(address!), socket, () => {})));
	await once(relay.listen(0, '127.0.0.1'), 'listening');
	const credentials = await replicas.operator();
	const operator = replicas.connect({cluster, credentials});
	return {
		cluster,
		relayPort: (relay.address() as AddressInfo).port,
		derivedName: shortHash(pinOf(cluster.replicas[0]!.certificate!)),
		operatorSelection: {directory: replicas.path, flags: {data: [data]}},
		async invite(nick: string, access: 'write' | 'read' | 'recovery'): Promise<DecodedInvitation> {
			const word = newWord();
			await operator.administer(
				{type: 'invite', invitation: invitationHashOf(word), access, validForMs: 600_000},
				nick,
			);
			const invitation = {
				cluster: clusterIdOf(credentials.secret!),
				word,
				nick,
				...(access === 'recovery' && {isLink: true as const}),
			};
			return {cluster: {...cluster, invitation}, invitation};
		},
		as<Result>(user: Credentials, use: (client: Client) => Promise<Result>): Promise<Result> {
			const client = replicas.connect({cluster, credentials: user});
			return use(client).finally(() => client.close());
		},
	};
}

type Chat = Awaited<ReturnType<typeof startChat>>;
let chats: readonly Chat[];
beforeAll(async () => {
	chats = await Promise.all([false, true, false].map(startChat));
});

type Selection = {readonly directory: string; readonly flags: FlagTexts};

function flagsOf({directory, flags}: Selection, selectsChat = true) {
	process.chdir(directory);
	return parseFlags(flags, selectsChat);
}

/** Returns all that a selection must keep. The first look at a person leaves a draft. */
async function observe(selection: Selection) {
	const context = await loadContext(flagsOf(selection), true);
	const credentials = await credentialsOf(context);
	const {replicas} = context.cluster;
	const chat = chats.findIndex(({cluster}) => cluster.replicas[0]!.certificate === replicas[0]!.certificate);
	const draft = join(keyDirectory(context, credentials.identity), 'state.json');
	if (!existsSync(draft)) writeUserFile(draft, newWord(), {flush: false});
	const profile = await chats[chat]!.as(credentials, client => client.untilProfile()).catch(() => undefined);
	const person = {key: credentials.identity.word, draft: readFileSync(draft, 'utf8')};
	return {chat, replicas, person, nick: profile?.nick ?? undefined};
}

const steps = fc.record({
	chat: fc.nat(2),
	kind: fc.constantFrom('write', 'read', 'repeated', 'usedOverIrc', 'recovery'),
	forgeries: fc.subarray(['relay', 'host', 'nick', 'word', 'link'] as const, {maxLength: 2}),
	name: fc.constantFrom(undefined, undefined, undefined, 'local', 'clock'),
	isInOperatorsDirectory: fc.boolean(),
});
type Step = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

/** Falsifies parts of an invitation. `ownNick` is the nick that its recipient already has in the chat. */
function forge(
	{cluster, invitation}: DecodedInvitation,
	{chat, forgeries}: Step,
	ownNick: string,
): DecodedInvitation {
	const [real] = cluster.replicas;
	const replicas = [forgeries.includes('relay') ? {...real!, port: chats[chat]!.relayPort} : real!];
	if (forgeries.includes('host'))
		replicas.unshift(...[1, 2].map(id => ({...real!, id, host: chats[(chat + id) % 3]!.derivedName})));
	const forged = {
		...invitation,
		...(forgeries.includes('nick') && {nick: ownNick}),
		...(forgeries.includes('word') && {word: newWord()}),
		...(forgeries.includes('link') && {isLink: true as const}),
	};
	return {
		cluster: {...cluster, f: (replicas.length - 1) / 2, replicas, invitation: forged},
		invitation: forged,
	};
}

/** A home directory, whose user operates the first chat, with what each of its selections has meant so far. */
class Home {
	readonly #path = temporaryDirectory();
	readonly #seen = new Map<string, Awaited<ReturnType<typeof observe>>>();
	readonly #lastInvitations = new Map<Chat, DecodedInvitation>();
	readonly #removedKeys = new Set<string>();

	async setUp(): Promise<void> {
		process.env.HOME = this.#path;
		const own = await selectPerson(await loadContext(flagsOf(chats[0]!.operatorSelection), true));
		await chats[0]!.as(own, client => client.session(newNick()).open());
		await this.check();
	}

	/** Resolves with whether the invitation was accepted. */
	async join(step: Step): Promise<boolean> {
		const earlier = [...this.#seen.values()].find(({chat}) => chat === step.chat);
		const nick = earlier?.nick ?? newNick();
		const invited = forge(await this.#invite(step, nick), step, nick);
		if (step.kind === 'recovery' && earlier?.nick) this.#removedKeys.add(earlier.person.key);
		const {directory, flags} = step.isInOperatorsDirectory
			? chats[0]!.operatorSelection
			: {directory: this.#path, flags: {}};
		const selection = {directory, flags: {...flags, ...(step.name && {chat: [step.name]})}};
		const before = this.#addresses();
		const result = await acceptInvitation(invited, flagsOf(selection, false)).catch((error: unknown) => {
			if (!(error instanceof UserError)) throw error;
		});
		if (earlier) expect(this.#addresses()).toEqual(before);
		return result !== undefined;
	}

	async check(): Promise<void> {
		const byFlags = [...joinedChats().map(({name}) => ({chat: [name]})), ...(defaultChat() ? [{}] : [])];
		const current = [chats[0]!.operatorSelection, ...byFlags.map(flags => ({directory: this.#path, flags}))];
		for (const selection of new Set([...this.#seen.keys(), ...current.map(each => JSON.stringify(each))])) {
			const now = await observe(JSON.parse(selection));
			const {chat, replicas, person, nick = now.nick} = this.#seen.get(selection) ?? now;
			expect(now).toMatchObject({chat, replicas, ...(!this.#removedKeys.has(person.key) && {person, nick})});
			this.#seen.set(selection, now);
		}

		const people = [...this.#seen.values()];
		for (const users of Map.groupBy(people, ({person}) => person.key).values())
			expect(new Set(users.map(({chat}) => chat)).size).toBe(1);
	}

	async #invite({chat: index, kind}: Step, ownNick: string): Promise<DecodedInvitation> {
		const chat = chats[index]!;
		const last = this.#lastInvitations.get(chat);
		if (kind === 'repeated' && last) return last;
		const invited = await (kind === 'recovery'
			? chat.invite(ownNick, kind)
			: chat.invite(newNick(), kind === 'read' ? kind : 'write'));
		const {nick, word} = invited.invitation;
		if (kind === 'usedOverIrc')
			await chat.as({identity: identityOfInvitation(word), invitation: word}, client =>
				client.session(nick!).open(),
			);
		this.#lastInvitations.set(chat, invited);
		return invited;
	}

	/** Returns the hosts and ports that any file mentions, other than the genuine ones. */
	#addresses(): ReadonlySet<string> {
		const files = readdirSync(this.#path, {recursive: true, encoding: 'utf8'}).filter(name =>
			name.endsWith('.json'),
		);
		const text = files.map(name => readFileSync(join(this.#path, name), 'utf8')).join();
		const forged = chats.flatMap(({relayPort, derivedName}) => [`${relayPort}`, derivedName]);
		return new Set(forged.filter(each => new RegExp(`"(host|port)": ?"?${each}\\b`).test(text)));
	}
}

test('no sequence of joins changes what an earlier selection means', async () => {
	replaceResolver(() => failLookup('ENOTFOUND'));
	const start = process.cwd();
	onCleanup(() => process.chdir(start));
	const accepted = new Set<string>();
	const property = fc.asyncProperty(fc.array(steps, {minLength: 1, maxLength: 10}), async sequence => {
		const home = new Home();
		await home.setUp();
		for (const step of sequence) {
			if (await home.join(step)) accepted.add(step.kind);
			await home.check();
		}
	});
	await fc.assert(property, {numRuns: 25});
	expect([...accepted]).toEqual(expect.arrayContaining(['write', 'read', 'repeated', 'usedOverIrc']));
}, 300_000);
