import {createPrivateKey, X509Certificate} from 'node:crypto';
import {once} from 'node:events';
import {existsSync, globSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {type AddressInfo, connect, createServer, type NetConnectOpts, type Server} from 'node:net';
import {join} from 'node:path';
import {pipeline, Transform} from 'node:stream';
import {isDeepStrictEqual} from 'node:util';
import {beforeAll, beforeEach, describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {type ChatUse, type FlagTexts, parseFlags} from '../../../cli/arguments/flags.ts';
import {loadContext} from '../../../cli/cluster/context.ts';
import {credentialsOf} from '../../../cli/cluster/credentials.ts';
import {selectPerson} from '../../../cli/cluster/select-person.ts';
import {acceptInvitation} from '../../../cli/commands/join/join.ts';
import type {Client} from '../../../source/chat/client/client.ts';
import {
	rememberReplicas,
	resolveChat,
	shortHash,
	stagingFolder,
} from '../../../source/chat/device/chat-folder.ts';
import {chatNamed, defaultChat, joinedChats} from '../../../source/chat/device/config-path.ts';
import {readStoredIdentity} from '../../../source/chat/device/identity-file.ts';
import {personDirectory} from '../../../source/chat/device/typed-texts.ts';
import {ensureCertificate, findServerKey} from '../../../source/chat/model/configuration/certificate.ts';
import type {ReplicaAddress} from '../../../source/chat/model/configuration/cluster.ts';
import {isHost, readConfig} from '../../../source/chat/model/configuration/config.ts';
import type {Credentials} from '../../../source/chat/model/people/credentials.ts';
import {type DecodedInvitation, identityOfInvitation} from '../../../source/chat/model/people/invitation.ts';
import {clusterIdOf} from '../../../source/chat/model/protocol/authentication.ts';
import {
	createIdentity,
	type Identity,
	invitationHashOf,
	newWord,
} from '../../../source/chat/model/protocol/identity.ts';
import type {ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import {UserError} from '../../../source/common/errors.ts';
import {writeUserFile} from '../../../source/common/files/user-file.ts';
import {pinOf} from '../../../source/common/sockets/key-pin.ts';
import {createCertificate} from '../../../source/common/sockets/self-signed.ts';
import {InProcessCluster} from '../../chat/server/test-cluster.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {failLookup, newHostName, replaceResolver} from '../../support/resolver.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

let nickCount = 0;
const newNick = () => `user${nickCount++}`;

/** A hostile inviter's relay, which can end a join at any of its steps. */
class Relay {
	/** How many more pieces of data are passed on, in either direction, before every connection is cut. */
	remaining = Number.POSITIVE_INFINITY;
	/** Is awaited before each connection is passed on. */
	onConnection = async () => {};
	readonly #server: Server;

	constructor(target: NetConnectOpts) {
		const pass = () =>
			new Transform({
				transform: (data, _, done) => (this.remaining-- > 0 ? done(null, data) : done(new Error('cut'))),
			});
		this.#server = closeAfterTest(
			createServer(async socket => {
				await this.onConnection();
				pipeline(socket, pass(), connect(target), pass(), socket, () => {});
			}),
		);
	}

	async listen(): Promise<number> {
		await once(this.#server.listen(0, '127.0.0.1'), 'listening');
		return (this.#server.address() as AddressInfo).port;
	}
}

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
	const relay = new Relay(address!);
	const credentials = await replicas.operator();
	const operator = replicas.connect({cluster, credentials});
	return {
		cluster,
		relay,
		location: {data},
		operator,
		relayPort: await relay.listen(),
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

function flagsOf({directory, flags}: Selection, chatUse?: ChatUse) {
	process.chdir(directory);
	return parseFlags(flags, chatUse);
}

const force = {force: ['true']};
const byId = (one: ReplicaPlace, other: ReplicaPlace) => one.id - other.id;

/** Returns the replicas in the cluster.json of each joined chat. */
const foldersWithAddresses = (): ReadonlyMap<string, readonly ReplicaPlace[]> =>
	new Map(
		joinedChats().map(({name, config}) => [
			name,
			JSON.parse(readFileSync(config, 'utf8')).replicas.sort(byId),
		]),
	);

type Observation = {
	readonly chat: number;
	/** Undefined once `join --force` has replaced them. */
	readonly replicas: readonly ReplicaPlace[] | undefined;
	readonly person: {readonly key: string; readonly draft: string};
	readonly nick: string | undefined;
};

/** Returns all that a selection must keep. The first look at a person leaves a draft. */
async function observe(selection: Selection): Promise<Observation> {
	const context = await loadContext(flagsOf(selection), {isTui: true});
	const credentials = await credentialsOf(context);
	const {replicas} = context.cluster;
	const chat = chats.findIndex(({cluster}) => cluster.replicas[0]!.certificate === replicas[0]!.certificate);
	const draft = join(personDirectory(context, credentials.identity), 'state.json');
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
	isForced: fc.boolean(),
	/** If set, the join goes through the relay, which fails after this many pieces of data. */
	failsAfter: fc.option(fc.nat(40), {nil: undefined, freq: 2}),
});
type Step = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

/** Falsifies parts of an invitation. `ownNick` is the nick that its recipient already has in the chat. */
function forge(
	{cluster, invitation}: DecodedInvitation,
	{chat, failsAfter, forgeries}: Step,
	ownNick: string,
): DecodedInvitation {
	const [real] = cluster.replicas;
	const isRelayed = forgeries.includes('relay') || failsAfter !== undefined;
	const replicas = [isRelayed ? {...real!, port: chats[chat]!.relayPort} : real!];
	const others = [1, 2].map(id => ({...real!, id, host: chats[(chat + id) % 3]!.derivedName}));
	// A derived name may consist only of digits, and `decodeInvitation` refuses such a host before a join
	// begins.
	if (forgeries.includes('host') && others.every(({host}) => isHost(host))) replicas.unshift(...others);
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

/**
 * A home directory, whose user operates the first chat, with what each of its selections has meant so far.
 */
class Home {
	readonly #path = temporaryDirectory();
	readonly #seen = new Map<string, Observation>();
	readonly #lastInvitations = new Map<Chat, DecodedInvitation>();
	readonly #removedKeys = new Set<string>();
	/** The keys that somebody who has seen the invitations can compute. */
	readonly #knownKeys = new Set<string>();

	async setUp(): Promise<void> {
		process.env.HOME = this.#path;
		const own = await selectPerson(await loadContext(flagsOf(chats[0]!.operatorSelection), {isTui: true}));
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
		const timeout = step.failsAfter !== undefined && {timeout: ['1']};
		const chosen = {...timeout, ...(step.name && {chat: [step.name]}), ...(step.isForced && force)};
		const selection = {directory, flags: {...flags, ...chosen}};
		const {word} = invited.invitation;
		this.#knownKeys.add(word).add(identityOfInvitation(word).word);
		const before = {addresses: this.#addresses(), folders: foldersWithAddresses()};
		const {relay} = chats[step.chat]!;
		relay.remaining = step.failsAfter ?? Number.POSITIVE_INFINITY;
		const result = await acceptInvitation(invited, flagsOf(selection, 'joins')).catch((error: unknown) => {
			if (!(error instanceof UserError)) throw error;
		});
		relay.remaining = Number.POSITIVE_INFINITY;
		expect(this.#contentsOf(/identity/).filter(key => this.#knownKeys.has(key.trim()))).toEqual([]);
		if (step.isForced && result) this.#expectOneMove(before.folders, invited);
		else if (earlier) expect(this.#addresses()).toEqual(before.addresses);
		return result !== undefined;
	}

	/**
	 * Checks that a forced join has changed the addresses of at most one folder, and lets its selections
	 * follow.
	 */
	#expectOneMove(before: ReturnType<typeof foldersWithAddresses>, {cluster}: DecodedInvitation): void {
		const moved = [...foldersWithAddresses()].filter(
			([name, now]) => !isDeepStrictEqual(now, before.get(name)),
		);
		expect(moved.length).toBeLessThanOrEqual(1);
		for (const [name, replicas] of moved) {
			expect(replicas).toEqual(cluster.replicas.map(({id, host, port}) => ({id, host, port})).sort(byId));
			for (const [selection, seen] of this.#seen)
				if (flagsOf(JSON.parse(selection)).config === chatNamed(name).config)
					this.#seen.set(selection, {...seen, replicas: undefined});
		}
	}

	async check(): Promise<void> {
		const byFlags = [...joinedChats().map(({name}) => ({chat: [name]})), ...(defaultChat() ? [{}] : [])];
		const current = [chats[0]!.operatorSelection, ...byFlags.map(flags => ({directory: this.#path, flags}))];
		for (const selection of new Set([...this.#seen.keys(), ...current.map(each => JSON.stringify(each))])) {
			const now = await observe(JSON.parse(selection));
			const {chat, replicas = now.replicas, person, nick = now.nick} = this.#seen.get(selection) ?? now;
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

	#contentsOf(names: RegExp): readonly string[] {
		return readdirSync(this.#path, {recursive: true, encoding: 'utf8'})
			.filter(name => names.test(name))
			.map(name => readFileSync(join(this.#path, name), 'utf8'));
	}

	/** Returns the hosts and ports that any file mentions, other than the genuine ones. */
	#addresses(): ReadonlySet<string> {
		const text = this.#contentsOf(/\.json$/).join();
		const forged = chats.flatMap(({relayPort, derivedName}) => [`${relayPort}`, derivedName]);
		return new Set(forged.filter(each => new RegExp(`"(host|port)": ?"?${each}\\b`).test(text)));
	}
}

beforeEach(() => {
	replaceResolver(() => failLookup('ENOTFOUND'));
	const start = process.cwd();
	onCleanup(() => process.chdir(start));
});

test('no sequence of joins changes what an earlier selection means, or stores a key that others know', async () => {
	const accepted = new Set<string>();
	const property = fc.asyncProperty(fc.array(steps, {minLength: 1, maxLength: 10}), async sequence => {
		const home = new Home();
		await home.setUp();
		for (const step of sequence) {
			if (await home.join(step)) accepted.add(step.kind).add(step.isForced ? 'forced' : 'plain');
			await home.check();
		}
	});
	await fc.assert(property, {numRuns: 35});
	expect([...accepted]).toEqual(expect.arrayContaining(['write', 'read', 'repeated', 'forced', 'plain']));
}, 300_000);

test.each(['write', 'recovery'] as const)(
	'a join with access %s can be repeated wherever it has failed',
	async access => {
		const chat = chats[2]!;
		const directory = temporaryDirectory();
		for (let failsAfter = 0, hasFailed = true; hasFailed; failsAfter += 3) {
			const nick = newNick();
			const accept = (invited: DecodedInvitation, timeout = '30') =>
				acceptInvitation(invited, flagsOf({directory, flags: {chat: [nick], timeout: [timeout]}}, 'joins'));
			const replicas = [{...chat.cluster.replicas[0]!, port: chat.relayPort}];
			const relayed = (line: DecodedInvitation) => ({...line, cluster: {...line.cluster, replicas}});
			// A device that knows the chat's own address would not use the relay.
			process.env.HOME = temporaryDirectory();
			if (access === 'recovery') await accept(relayed(await chat.invite(nick, 'write')));
			const invited = await chat.invite(nick, access);
			chat.relay.remaining = failsAfter;
			hasFailed = !(await accept(relayed(invited), '1').catch(() => {}));
			chat.relay.remaining = Number.POSITIVE_INFINITY;
			await accept(invited);
			expect(await observe({directory, flags: {chat: [nick]}})).toMatchObject({nick});
		}
	},
);

describe.each([{}, force])("a member's link never replaces the operator's key, with the flags %j", flags => {
	async function setUp() {
		const chat = chats[0]!;
		const home = new Home();
		await home.setUp();
		const nick = newNick();
		const {cluster, invitation} = await chat.invite(nick, 'write');
		const member = {identity: createIdentity(), invitation: invitation.word};
		await chat.as(member, client => client.session(nick).open());
		const link = (word: string) =>
			chat.as(member, client => client.administer({type: 'link', invitation: invitationHashOf(word)}, nick));
		const word = newWord();
		await link(word);
		const replicas = [{...cluster.replicas[0]!, port: chat.relayPort}];
		const invited = {
			cluster: {...cluster, replicas},
			invitation: {...invitation, word, isLink: true as const},
		};
		const elsewhere = temporaryDirectory();
		const accept = (selection: Selection = {directory: elsewhere, flags: {}}) =>
			acceptInvitation(invited, flagsOf({...selection, flags: {...selection.flags, ...flags}}, 'joins'));
		const redeemWith = async (identity: Identity) =>
			expect(
				await chat.as({identity, invitation: word}, client =>
					client.administer({type: 'addDevice', name: ''}, nick),
				),
			).toBeUndefined();
		return {chat, home, word, link, accept, redeemWith};
	}

	test('if it is used at one check, and unused at the next', async () => {
		const {chat, home, word, link, accept, redeemWith} = await setUp();
		await redeemWith(createIdentity());
		let count = 0;
		chat.relay.onConnection = async () => {
			// Four newer links push the used one out of the table, so that it can be made again.
			if (++count === 2)
				for (const each of [newWord(), newWord(), newWord(), newWord(), word]) await link(each);
		};
		onCleanup(() => {
			chat.relay.onConnection = async () => {};
		});
		await expect(accept()).rejects.toThrow('already been used');
		await home.check();
	});

	test('if a key that was staged for another folder has used it', async () => {
		const {chat, home, accept, redeemWith} = await setUp();
		chat.relay.remaining = 0;
		await expect(accept({directory: temporaryDirectory(), flags: {chat: ['other']}})).rejects.toThrow();
		chat.relay.remaining = Number.POSITIVE_INFINITY;
		const [staging] = globSync(chatNamed('.joining-*').path);
		await redeemWith(await readStoredIdentity(staging!));
		await expect(accept()).rejects.toThrow('already been used');
		await home.check();
	});

	test('if the key has got its nick since an interrupted join has used the link', async () => {
		const {chat, home, word, accept, redeemWith} = await setUp();
		const staging = stagingFolder(chat.cluster, word, chatNamed(chat.derivedName));
		await redeemWith(await readStoredIdentity(staging.path));
		await expect(accept(chat.operatorSelection)).rejects.toThrow(/^you are user\d+ in this chat/);
		await home.check();
	});
});

test.each([{}, force])(
	'a line whose nick the chat refuses leaves no folder, with the flags %j',
	async flags => {
		const directory = temporaryDirectory();
		process.env.HOME = directory;
		const genuine = await chats[2]!.invite(newNick(), 'write');
		const invitation = {...genuine.invitation, nick: newNick()};
		const forged = {cluster: {...genuine.cluster, invitation}, invitation};
		await expect(acceptInvitation(forged, flagsOf({directory, flags}, 'joins'))).rejects.toThrow(UserError);
		expect(joinedChats()).toEqual([]);
	},
);

test('a recovery replaces a removed key, even if an open chat still lets that key connect', async () => {
	const selection = {directory: temporaryDirectory(), flags: {}};
	process.env.HOME = selection.directory;
	const nick = newNick();
	for (const access of ['write', 'recovery'] as const)
		await acceptInvitation(await chats[1]!.invite(nick, access), flagsOf(selection, 'joins'));
	expect(await observe(selection)).toMatchObject({nick});
});

describe('a line with another address', () => {
	/** Makes a member, and returns a line for them that leads through the relay. */
	async function setUp(chat = chats[2]!) {
		const directory = temporaryDirectory();
		process.env.HOME = directory;
		const accept = async (invited: DecodedInvitation, flags: FlagTexts = {}) =>
			(await acceptInvitation(invited, flagsOf({directory, flags}, 'joins'))).join('\n');
		const moved = ({cluster, invitation}: DecodedInvitation, change: Partial<ReplicaAddress> = {}) => ({
			cluster: {...cluster, replicas: [{...cluster.replicas[0]!, port: chat.relayPort, ...change}]},
			invitation,
		});
		const portOf = async (flags: FlagTexts = {}) =>
			(await loadContext(flagsOf({directory, flags}))).cluster.replicas[0]!.port;
		const nick = newNick();
		await accept(await chat.invite(nick, 'write'));
		const line = await chat.invite(nick, 'read');
		const kept = `this line has r0 at 127.0.0.1:${chat.relayPort}, but this device has kept its own addresses`;
		return {chat, directory, line, accept, moved, portOf, kept, port: chat.cluster.replicas[0]!.port};
	}

	const configText = (name = 'local') => readFileSync(chatNamed(name).config, 'utf8');

	test('is reported, and saved only with --force', async () => {
		const {chat, line, accept, moved, portOf, kept} = await setUp();
		const before = configText();
		expect(await accept(line)).toMatch(/^you are already .*; its addresses are up to date$/);
		expect(await accept(moved(line))).toMatch(new RegExp(`in this chat\\n${kept}; .* join --force\`$`));
		expect(configText()).toBe(before);
		expect(await accept(moved(line), force)).toContain(
			`addresses of this line: r0 at 127.0.0.1:${chat.relayPort}`,
		);
		expect(await portOf()).toBe(chat.relayPort);
		expect(JSON.parse(configText())).toEqual({...JSON.parse(before), replicas: expect.anything()});
	});

	test('is reported for a new folder, and --force then changes only that one', async () => {
		const {chat, accept, moved, portOf, kept, port} = await setUp();
		const line = moved(await chat.invite(newNick(), 'write'));
		const bot = {chat: ['bot']};
		expect(await accept(line, bot)).toMatch(new RegExp(`${kept}; .* join --force --chat bot\`$`));
		await accept(line, {...bot, ...force});
		expect([await portOf(), await portOf(bot)]).toEqual([port, chat.relayPort]);
	});

	test('is reported for a chat that was opened through a file', async () => {
		const {chat, accept, moved, portOf, kept, port} = await setUp();
		process.env.HOME = temporaryDirectory();
		await selectPerson(await loadContext(flagsOf(chat.operatorSelection), {isTui: true}));
		expect(await accept(moved(await chat.invite(newNick(), 'write')))).toContain(kept);
		expect(await portOf()).toBe(port);
	});

	test("is saved with the line's cluster id, but never with its certificate", async () => {
		const {chat, line, accept, moved} = await setUp();
		const before = JSON.parse(configText());
		writeFileSync(
			chatNamed('local').config,
			JSON.stringify({...before, invitation: {...before.invitation, cluster: '0'.repeat(32)}}),
		);
		const key = createPrivateKey(
			(await findServerKey(chat.cluster.replicas[0]!.certificate!, chat.location))!,
		);
		const certificate = new X509Certificate(Buffer.from(await createCertificate(key), 'base64')).toString();
		await accept(moved(line, {certificate}), force);
		expect(JSON.parse(configText())).toEqual({
			...before,
			replicas: [expect.objectContaining({port: chat.relayPort})],
		});
	});

	test('changes nothing if the join fails, even with --force', async () => {
		const {chat, directory, line, accept, moved} = await setUp();
		const files = () =>
			globSync(join(chatNamed('local').path, '*.json')).map(path => readFileSync(path, 'utf8'));
		rememberReplicas(await loadContext(flagsOf({directory, flags: {}})), {slot: 0, places: [], nextId: 0});
		const before = files();
		const forOther = moved(await chat.invite(newNick(), 'write'));
		for (const flags of [{}, force]) await expect(accept(forOther, flags)).rejects.toThrow('was not used');
		await expect(accept(moved(line, {host: 'nowhere'}), force)).rejects.toThrow('no replica is responding');
		expect(files()).toEqual(before);
	});

	test('is followed to a restored chat only with --force', async () => {
		const {line, accept, portOf, port} = await setUp();
		const config = JSON.parse(configText());
		const earlier = {
			replicas: [{id: 0, host: 'old', port: 1}],
			invitation: {...config.invitation, cluster: '0'.repeat(32)},
		};
		writeFileSync(chatNamed('local').config, JSON.stringify({...config, ...earlier}));
		const before = configText();
		await expect(accept(line)).rejects.toThrow(/^no replica is responding .* join --force`$/);
		expect([configText(), await portOf()]).toEqual([before, 1]);
		await accept(line, force);
		expect(await portOf()).toBe(port);
	});

	test('is advised with --force if another chat has taken the known address', async () => {
		const {line, accept, portOf, port} = await setUp();
		const replicas = [{id: 0, host: '127.0.0.1', port: chats[1]!.cluster.replicas[0]!.port}];
		writeFileSync(chatNamed('local').config, JSON.stringify({...JSON.parse(configText()), replicas}));
		await expect(accept(line)).rejects.toThrow(/different cluster .* join --force`$/);
		await accept(line, force);
		expect(await portOf()).toBe(port);
	});

	test('is followed back to a former replica only with --force', async () => {
		const {directory, line, accept, portOf, port} = await setUp();
		const places = [{id: 1, host: 'successor', port: 1}];
		const later = {slot: 9, places, nextId: 2, cluster: line.invitation.cluster};
		rememberReplicas(await loadContext(flagsOf({directory, flags: {}})), later);
		await expect(accept(line)).rejects.toThrow(/^no replica is responding .* join --force`$/);
		expect(await portOf()).toBe(1);
		await accept(line, force);
		expect(await portOf()).toBe(port);
	});

	test('supersedes, with --force, a list of replicas that claims to be newer', async () => {
		const {chat, directory, line, accept, portOf, port} = await setUp(await startChat(false));
		// A list from slot 0 would replace any other.
		const places = [{id: 0, host: '127.0.0.1', port}];
		expect(await chat.operator.administer({type: 'changeReplicas', after: 0, places}, 'ann')).toBeUndefined();
		const planted = {
			slot: 1e9,
			places: [{id: 7, host: 'thief', port: 1}],
			nextId: 8,
			cluster: line.invitation.cluster,
		};
		rememberReplicas(await loadContext(flagsOf({directory, flags: {}})), planted);
		await accept(line, force);
		expect(await portOf()).toBe(port);
	});
});

test('in a joined chat, --nick waits for a replica to say who that is, unless it is the own nick', async () => {
	const chat = chats[1]!;
	const directory = temporaryDirectory();
	process.env.HOME = directory;
	const own = newNick();
	const invited = await chat.invite(own, 'write');
	await acceptInvitation(invited, flagsOf({directory, flags: {}}, 'joins'));
	const keyOf = async (nick: string) => {
		const context = await loadContext(flagsOf({directory, flags: {nick: [nick], timeout: ['1']}}));
		const replicas = [{...chat.cluster.replicas[0]!, port: chat.relayPort}];
		return (await selectPerson({...context, cluster: {...context.cluster, replicas}})).identity.word;
	};
	const ownKey = await keyOf(own);
	expect(await keyOf('clock')).not.toBe(ownKey);
	chat.relay.remaining = 0;
	onCleanup(() => {
		chat.relay.remaining = Number.POSITIVE_INFINITY;
	});
	expect(await keyOf(own)).toBe(ownKey);
	await expect(keyOf('clock')).rejects.toMatchObject({exitCode: 3});
});

test('in an open chat on another machine, --nick waits too, unless the key is new', async () => {
	const chat = chats[1]!;
	const directory = temporaryDirectory();
	process.env.HOME = directory;
	replaceResolver(() => ['127.0.0.1']);
	const remote = newHostName();
	const own = newNick();
	const select = async (host: string) => {
		const flags = flagsOf({directory, flags: {nick: [own], timeout: ['1']}});
		const replicas = [{...chat.cluster.replicas[0]!, host, port: chat.relayPort}];
		const context = resolveChat({...chat.cluster, open: true, replicas});
		return (await selectPerson({...context, flags, isDataForeign: true})).identity.word;
	};
	chat.relay.remaining = 0;
	onCleanup(() => {
		chat.relay.remaining = Number.POSITIVE_INFINITY;
	});
	const key = await select(remote);
	await expect(select(remote)).rejects.toMatchObject({exitCode: 3});
	// The replicas of a new local chat start only afterwards.
	expect(await select('127.0.0.1')).toBe(key);
	chat.relay.remaining = Number.POSITIVE_INFINITY;
	expect(await select(remote)).toBe(key);
});
