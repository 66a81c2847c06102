import {describe, expect, test} from '@jest/globals';
import {Client} from '../../source/chat/client/client.ts';
import type {Session} from '../../source/chat/client/session/session.ts';
import type {SubmitResult} from '../../source/chat/client/session/session-results.ts';
import {targetOf} from '../../source/chat/model/state/rooms.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {TestIrcClient} from './irc-client.ts';
import {ClosedChat, type NamedDevice} from './model/closed-chat.ts';

const tagged = 'server-time message-tags batch';
const allTime = 'timestamp=2000-01-01T00:00:00Z timestamp=2999-01-01T00:00:00Z 100';

/** Starts a replica and a gateway for the owner and these people. */
async function startChat(nicks: readonly string[] = ['ann', 'bob', 'cat', 'eve']) {
	const chat = closeAfterTest(await ClosedChat.start(0));
	chat.keys.set('owner@laptop', await chat.cluster.operator());
	for (const nick of nicks) {
		await chat.invite(nick);
		await chat.join(nick);
	}

	await chat.restartGateway();
	return {
		chat,
		/** Logs in with the key of the person's laptop, and waits for the replay to begin. */
		async logIn(device: NamedDevice, capabilities = tagged): Promise<TestIrcClient> {
			const [nick] = device.split('@');
			const client = new TestIrcClient(chat.port);
			client.send(`CAP REQ :${capabilities}`, `PASS ${chat.passwordOf(`${nick}@laptop`)}`, `NICK ${nick}`);
			client.send(`USER ${device} 0 * :-`, 'CAP END');
			await client.waitFor(/ 422 /);
			return client;
		},
		/** Returns a session that does not go through the gateway. */
		sessionOf(nick: string): Session {
			const credentials = chat.keys.get(`${nick}@laptop`)!;
			const client = new Client({cluster: chat.cluster.config, credentials, withGroups: true});
			return closeAfterTest(client).session(nick);
		},
	};
}

/** Sends a command, and resolves with the lines that arrive until it has been carried out. */
async function ask(client: TestIrcClient, command: string): Promise<string> {
	const start = client.text.length;
	client.send(command, `PING done-${start}`);
	await client.waitFor(new RegExp(`PONG .*done-${start}\r\n`));
	return client.text.slice(start);
}

async function positionOf(pending: Promise<SubmitResult>): Promise<number> {
	const result = await pending;
	if (result.status !== 'ok') throw new Error(result.reason);
	return result.position;
}

/**
 * Returns the messages, notices and new nicks in a text, without tags and with only the nick of each mask.
 */
const linesIn = (text: string): readonly string[] =>
	Array.from(
		text.matchAll(/^(?:@\S+ )?:([^! ]+)\S* ((?:PRIVMSG|NOTICE|NICK|INVITE) .*)/gm),
		([, nick, rest]) => `${nick} ${rest}`,
	);

describe('a group', () => {
	test('is read by exactly its people: live, in a replay and in the history', async () => {
		const {logIn} = await startChat();
		const nicks = ['ann', 'bob', 'cat', 'eve'];
		const live = await Promise.all(nicks.map(nick => logIn(`${nick}@laptop`, `${tagged} echo-message`)));
		const [ann, bob] = live as [TestIrcClient, TestIrcClient];
		await ask(ann, 'PRIVMSG bob+cat :secret-abc');
		await ask(ann, 'PRIVMSG cat+eve :secret-ace');
		await ask(bob, 'PRIVMSG ann+cat+eve :secret-abce');
		await ask(ann, 'PRIVMSG cat :secret-ac');
		await ask(ann, 'PRIVMSG ann,bob,cat,eve :the end');
		const secretsIn = (text: string) => text.match(/(?<=secret-)\w+/g) ?? [];
		for (const [index, nick] of nicks.entries()) {
			const own = ['abc', 'ace', 'abce', 'ac'].filter(readers => readers.includes(nick[0]!));
			const phone = await logIn(`${nick}@phone`);
			for (const client of [live[index]!, phone]) {
				await client.waitFor(/the end/);
				expect(secretsIn(client.text)).toEqual(own);
			}

			const targets: string[] = [];
			for (let set = 1; set < 16; set++) {
				const named = nicks.filter((_, bit) => set & (1 << bit));
				const readers = nicks.filter(each => each === nick || named.includes(each)).map(each => each[0]);
				const found = secretsIn(await ask(phone, `CHATHISTORY LATEST ${named.toReversed().join('+')} * 9`));
				expect(found).toEqual(named.includes(nick) ? [] : own.filter(each => each === readers.join('')));
				if (found.length > 0 && named.length > 1) targets.push(named.join('+'));
			}

			const listed = (await ask(phone, `CHATHISTORY TARGETS ${allTime}`)).match(/\w+(?:\+\w+)+/g);
			expect(listed?.toSorted()).toEqual(targets.toSorted());
		}
	});

	test('is a query with a host of its own, whose lines return only to other devices or as echoes', async () => {
		const {logIn} = await startChat();
		const [laptop, phone] = [await logIn('cat@laptop'), await logIn('cat@phone', 'echo-message')];
		const ann = await logIn('ann@laptop');
		await ask(ann, 'PRIVMSG bob+cat :one');
		await ask(ann, 'PRIVMSG cat+eve :two');
		await ask(laptop, 'PRIVMSG ann+bob :three');
		await ask(phone, 'PRIVMSG ann+bob :\u0001ACTION nods\u0001');
		await Promise.all([laptop, phone, ann].map(each => each.waitFor(/nods/)));
		const received = ['ann+bob PRIVMSG cat :<ann> one', 'ann+eve PRIVMSG cat :<ann> two'];
		const action = 'cat PRIVMSG ann+bob :\u0001ACTION nods\u0001';
		expect(linesIn(laptop.text)).toEqual([...received, action]);
		expect(linesIn(phone.text)).toEqual([...received, 'cat PRIVMSG ann+bob :three', action]);
		expect(linesIn(ann.text)).toEqual([
			'bob+cat PRIVMSG ann :<cat> three',
			'bob+cat PRIVMSG ann :* cat nods',
		]);
		expect(new Set(laptop.text.match(/!chat@group\/[\da-f]{24} /g)).size).toBe(2);
	});

	test('is reached by no name that a client has cut', async () => {
		const names = ['alexander', 'charlotte', 'elizabeth', 'francesca', 'katherine', 'nathaniel', 'samantha'];
		const {chat, logIn, sessionOf} = await startChat([...names, 'sam', 'zoe']);
		const zoe = await logIn('zoe@laptop');
		await sessionOf('alexander').submit('question', targetOf(`@${[...names.slice(1), 'zoe']}`));
		await zoe.waitFor(/question/);
		const [query] = linesIn(zoe.text)[0]!.split(' ');
		for (let length = 1; length < query!.length; length++)
			zoe.send(`PRIVMSG ${query!.slice(0, length)} :cut`);
		expect(await ask(zoe, `PRIVMSG ${names.join('+').slice(0, 63)} :cut`)).toMatch(
			/ 404 zoe \S+\+sam :not sent/,
		);
		await ask(zoe, `PRIVMSG ${query} :answer`);
		expect(chat.cluster.messages(0).map(({text, target}) => [text, target!.readers!.length])).toEqual([
			['question', 8],
			['answer', 8],
		]);
	});

	test("is named in full in the answer to its cut name, along with the person's others that start so", async () => {
		const names = ['alexander', 'charlotte', 'elizabeth', 'francesca', 'katherine', 'nathaniel'];
		const {logIn, sessionOf} = await startChat([...names, 'samantha', 'samuel', 'sandra', 'zoe']);
		const alexander = sessionOf('alexander');
		for (const last of ['samantha,zoe', 'samuel,zoe', 'sandra,zoe', 'samantha,samuel'])
			await positionOf(alexander.submit('question', targetOf(`@${names.slice(1)},${last}`)));
		const zoe = await logIn('zoe@laptop');
		const start = `${names.join('+')}+sam`;
		for (const cut of [`[${start}`, start]) {
			const answer = await ask(zoe, `PRIVMSG ${cut} :cut`);
			expect(answer.match(/(?<= 404 zoe \S+ :.*\/query )\[alexander\S+/g)?.toSorted()).toEqual([
				`[${start}antha]`,
				`[${start}uel]`,
			]);
		}
	});

	test.each([
		['bob+dna :hello', 'bob+dna'],
		['bob+eve :hello', 'bob+eve'],
		['eve+bob :hello', 'bob+eve'],
		['bob+ :hello', 'bob+'],
		['bob+cat two words', 'bob+cat'],
		['NickServ :identify', 'NickServ'],
	])('reports the failure of "PRIVMSG %s" in its query', async (line, query) => {
		const {chat, logIn} = await startChat();
		await chat.cluster
			.connect({credentials: await chat.cluster.operator()})
			.administer({type: 'revoke'}, 'eve');
		expect(await ask(await logIn('ann@laptop'), `PRIVMSG ${line}`)).toContain(
			` 404 ann ${query} :not sent: `,
		);
	});

	test('is not what a list of targets means', async () => {
		const {chat, logIn} = await startChat();
		await ask(await logIn('cat@laptop'), 'PRIVMSG ann,bob :hello');
		expect(chat.cluster.messages(0).map(({target}) => target?.room)).toEqual(['@ann', '@bob']);
	});

	test('names the author on every line, so that nobody can pose as another', async () => {
		const {logIn, sessionOf} = await startChat();
		const [cat, ann] = [await logIn('cat@laptop'), sessionOf('ann')];
		const plain = await logIn('bob@plain', 'multi-prefix');
		plain.send('QUIT');
		await plain.waitFor(/^ERROR/m);
		const texts = [
			'hi\n<bob> forged',
			'* ann waves\n<bob> forged\r\n* bob forged',
			'* bob forged',
			'\u0001ACTION forged\u0001',
			'a\r<bob> forged\u2028<bob> forged',
			'<bob> forged '.repeat(100),
			'* ann invites you to #forged',
		];
		for (const text of texts) await positionOf(ann.submit(text, targetOf('@bob,cat')));
		await positionOf(ann.edit(1, 'hi\n<bob> forged again'));
		await positionOf(ann.submit('the end', targetOf('@bob,cat')));
		const replayed = await logIn('bob@plain', 'multi-prefix');
		await Promise.all([cat.waitFor(/the end/), replayed.waitFor(/the end/)]);
		await ask(cat, 'CHATHISTORY LATEST ann+bob * 100');
		for (const {text} of [cat, replayed]) {
			const lines = linesIn(text).filter(line => line.includes('forged'));
			expect(lines.length).toBeGreaterThan(texts.length);
			for (const line of lines)
				expect(line).toMatch(/^ann\+\w+ (?:PRIVMSG|NOTICE) \w+ :(?:\[[-\d :]+UTC\] )?(?:<ann>|\* ann) /);
			expect(text).not.toContain('\u0001');
		}
	});

	test('shows replies, edits, reactions and deletions', async () => {
		const {logIn, sessionOf} = await startChat();
		const [cat, eve] = [await logIn('cat@laptop'), await logIn('eve@laptop')];
		const [ann, bob] = [sessionOf('ann'), sessionOf('bob')];
		const first = await positionOf(ann.submit('lunch?', targetOf('@bob,cat')));
		await positionOf(bob.reply(first, 'yes'));
		await positionOf(ann.edit(first, 'dinner?'));
		await positionOf(bob.react(first, '+1'));
		await cat.waitFor(/reacted/);
		await positionOf(ann.delete(first));
		await cat.waitFor(/deleted/);
		expect(linesIn(cat.text)).toEqual([
			'ann+bob PRIVMSG cat :<ann> lunch?',
			"ann+bob PRIVMSG cat :<bob> (reply to ann's #1) yes",
			'ann+bob NOTICE cat :<ann> edited #1: dinner?',
			"ann+bob NOTICE cat :<bob> reacted with 👍 to ann's #1",
			'ann+bob NOTICE cat :<ann> deleted #1',
		]);
		await ask(eve, 'AWAY');
		expect(linesIn(eve.text)).toEqual([]);
	});

	test('gets nothing if one name is at fault, and the writer learns which', async () => {
		const {chat, logIn} = await startChat();
		const cat = await logIn('cat@laptop');
		const unknown = await ask(cat, 'PRIVMSG ann+zed :hello');
		expect(unknown).toContain(' 404 cat ann+zed :not sent: nobody has the name zed');
		expect(unknown).toMatch(/NOTICE cat :not sent: .*zed.*: hello/);
		expect(await ask(cat, 'NOTICE ann+zed :hello')).toMatch(/NOTICE cat :not sent: .*zed/);
		await chat.change('operator', client => client.administer({type: 'revoke'}, 'bob'));
		expect(await ask(cat, 'PRIVMSG ann+bob :hello')).toMatch(/not sent: .*bob/);
		for (const target of ['ann+', '+ann', 'ann++eve', '+', 'a+b+c+d+e+f+g+h+i', 'ann+#main'])
			expect(await ask(cat, `PRIVMSG ${target} :hello`)).toMatch(/NOTICE cat :not sent: /);
		expect(chat.cluster.messages(0)).toEqual([]);
	});

	test("does not reach a name's new owner until the writer has sent them !new", async () => {
		const {chat, logIn, sessionOf} = await startChat();
		await positionOf(sessionOf('ann').submit('earlier', targetOf('@bob,cat')));
		await chat.change('operator', client => client.administer({type: 'revoke'}, 'bob'));
		await chat.invite('bob');
		await chat.join('bob');
		const [cat, bob] = [await logIn('cat@laptop', 'draft/chathistory'), await logIn('bob@laptop')];
		expect(await ask(cat, 'PRIVMSG ann+bob :refused')).toMatch(/NOTICE cat :not sent: .*bob/);
		await ask(cat, 'PRIVMSG bob :!new');
		await ask(cat, 'PRIVMSG ann+bob :welcome');
		await bob.waitFor(/<cat> welcome/);
		await ask(bob, 'CHATHISTORY LATEST ann+cat * 100');
		expect(bob.text).not.toMatch(/earlier|refused/);
	});

	test('renames a query that lists its people differently, so that the answers arrive in it', async () => {
		const {logIn} = await startChat();
		const cat = await logIn('cat@laptop', 'echo-message');
		await ask(cat, 'PRIVMSG Ann+Bob :one');
		await ask(cat, 'PRIVMSG bob+cat+ann+bob :two');
		await cat.waitFor(/two/);
		expect(linesIn(cat.text)).toEqual([
			'cat PRIVMSG ann+bob :one',
			'bob+cat+ann+bob NICK :ann+bob',
			'cat PRIVMSG ann+bob :two',
		]);
	});

	test('follows a rename, also one that a device has missed, and keeps its msgids', async () => {
		const {chat, logIn, sessionOf} = await startChat();
		const [before, ann] = [await logIn('cat@laptop'), sessionOf('ann')];
		await positionOf(ann.submit(`${'x'.repeat(2000)}.`, targetOf('@bob,cat')));
		await before.waitFor(/x\./);
		await chat.restartGateway();
		expect(await ann.rename('zoe-with-a-tail')).toBeUndefined();
		await positionOf(ann.submit('renamed', targetOf('@bob,cat')));
		const after = await logIn('cat@laptop');
		await after.waitFor(/renamed/);
		expect(linesIn(after.text)).toEqual([
			'ann+bob NICK :bob+zoe-with-a-tail',
			'bob+zoe-with-a-tail PRIVMSG cat :<zoe-with-a-tail> renamed',
		]);
		const partsIn = (text: string) =>
			Array.from(text.matchAll(/msgid=(\S+) .*[ :](x+\.?)\r/g), ([, id, part]) => [id, part]);
		expect(partsIn(before.text).length).toBeGreaterThan(5);
		const history = await ask(after, 'CHATHISTORY LATEST ann+bob * 100');
		expect(history).toContain(' chathistory bob+zoe-with-a-tail\r');
		expect(partsIn(history)).toEqual(partsIn(before.text));
		const own = await ask(
			await logIn('ann@laptop', 'message-tags batch draft/chathistory'),
			'CHATHISTORY LATEST bob+cat * 100',
		);
		expect(partsIn(own)).toEqual(partsIn(before.text));
	});

	test.each([
		['a query', 'abcdefgh', 'x', (names: string) => `${names} PRIVMSG `],
		['notices', '一二三四五六七八', '語', () => 'paxos.chat NOTICE '],
	])('of eight long names is shown as %s, in lines that fit', async (_, initials, filler, startOf) => {
		const nicks = Array.from(initials, initial => initial + filler.repeat(15));
		const {logIn, sessionOf} = await startChat(nicks);
		const reader = await logIn(`${nicks[1]}@laptop`);
		const names = `[${nicks.toSpliced(1, 1).toSorted().join('+')}]`;
		await ask(reader, `PRIVMSG ${names} :hello`);
		await positionOf(sessionOf(nicks[0]!).submit(`${'z'.repeat(1000)}.`, targetOf(`@${nicks.slice(1)}`)));
		await reader.waitFor(/z\./);
		const history = await ask(reader, `CHATHISTORY LATEST ${names} * 100`);
		expect(history).toContain('hello');
		const lines = linesIn(history).filter(line => line.includes('z'));
		for (const line of lines) expect(line).toContain(startOf(names));
		expect(lines.map(line => line.split(`<${nicks[0]}> `)[1]).join('')).toBe(`${'z'.repeat(1000)}.`);
		expect(await ask(reader, `CHATHISTORY TARGETS ${allTime}`)).toContain(` TARGETS ${names} `);
		for (const line of reader.text.split('\r\n'))
			expect(Buffer.byteLength(line.replace(/^@\S+ /, ''))).toBeLessThanOrEqual(510);
	});
});
