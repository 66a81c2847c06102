/**
 * Pastes the recipes that move, overwrite or delete data as people do: twice, after one another, and while
 * something is broken. The chat or its last good backup must survive.
 */
import {globSync, readFileSync, rmSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {salvageAdvice} from '../../cli/cluster/advice.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {stopReplicas} from '../../source/supervisor/stop-replicas.ts';
import {textOf} from '../source-files.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {testWithTools} from '../support/tools.ts';
import {createEngine} from './engine.ts';
import {Operator, recipeOf, stepsOf} from './operator.ts';
import {createServices} from './services.ts';

const network = createNamespaces(['r0', 'r1', 'r2']);
const test = testWithTools(['bash', 'zsh']);
const testWithNetwork = testWithTools(
	['bash', 'curl', 'ip', 'zsh'],
	network ? undefined : 'this user is not allowed to create network namespaces',
);
const timeoutMs = 300_000;

const read = (...path: readonly string[]) => readFileSync(join(...path), 'latin1');
/** Returns the messages in a chat log, or in an archive of one. */
const textsIn = (...path: readonly string[]) => read(...path).match(/(?<="text":")\w+/g) ?? [];

describe.each(['docker', 'kubernetes'] as const)('the recipes of examples/%s', example => {
	const recipe = (words: string) => recipeOf(`examples/${example}/README.md`, words);
	const [start, backUp, restore] = [recipe('chat found'), recipe('backup backup'), recipe('restore backup')];

	/** Starts a chat whose backup has only the first of its two messages. */
	async function startChat() {
		const {operator, volumes} = createEngine(example, network!);
		const say = (text: string) => operator.run(`echo ${text} | docker compose exec r1 paxos-chat`);
		const startAll = () => operator.run('docker compose up -d --wait r0 r1 r2');
		const chat = async () => (await operator.run('docker compose exec r1 paxos-chat export')).match(/\w+$/gm);
		await operator.paste(start);
		await say('january');
		await operator.paste(backUp);
		await say('june');
		return {operator, volumes, archive: join(operator.home, 'monday.tar'), say, startAll, chat};
	}

	testWithNetwork(
		'replace a backup only with a whole and current one, and a volume only if the others vote',
		async () => {
			const {operator, volumes, archive, startAll, chat} = await startChat();
			const previous = read(archive);
			await operator.pasteWithFailures(backUp, ({isOk}) => expect(read(archive) !== previous).toBe(isOk));
			expect(textsIn(archive)).toEqual(['january', 'june']);

			const current = read(archive);
			await operator.run('docker compose kill r1 r2');
			await operator.paste(backUp, 'fails');
			await operator.paste(recipe('unconfirmed'));
			await operator.run('docker compose kill r0');
			await operator.paste(backUp, 'fails');
			expect(read(archive)).toBe(current);
			const archives = globSync('*.tar', {cwd: operator.home}).map(name => join(operator.home, name));
			expect(archives.map(path => read(path))).toContain(previous);
			expect(textsIn(archives.find(path => path.includes('unconfirmed'))!)).toEqual(['january', 'june']);
			for (const path of archives) expect(statSync(path).mode & 0o77).toBe(0);

			const secret = read(volumes, 'config/secret');
			await operator.paste(start, 'fails');
			expect(await operator.run('docker compose exec r0 true || echo stopped')).toContain('stopped');
			await startAll();
			const replace = recipe('chat replace');
			await operator.paste(replace);
			await operator.paste(replace);
			expect(await chat()).toEqual(['january', 'june']);
			await operator.run('docker compose kill r1');
			rmSync(join(volumes, 'r1/chat/replica-1'), {recursive: true});
			const storage = () => [0, 2].map(id => read(volumes, `r${id}/chat/replica-${id}/meta`));
			const before = storage();
			await operator.paste(replace, 'fails');
			expect(storage()).toEqual(before);

			// Somebody starts again in a fresh copy of the example.
			rmSync(join(operator.home, 'secret'), {force: true});
			writeFileSync(join(operator.home, 'cluster.json'), textOf(`examples/${example}/cluster.json`));
			await operator.paste(start, 'fails');
			expect(read(volumes, 'config/secret')).toBe(secret);
		},
		timeoutMs,
	);

	testWithNetwork(
		'restore only an intact archive, whichever command has failed before',
		async () => {
			const {operator, volumes, archive, startAll, chat} = await startChat();
			const good = read(archive);
			const store = (content: string) => writeFileSync(archive, content, 'latin1');
			rmSync(archive);
			await operator.paste(restore, 'fails');
			const truncated = good.slice(0, good.indexOf('january'));
			// This letter is in the private scalar, so the key can still be parsed.
			const withDamagedKey = good.replace(/(?<=BEGIN PRIVATE.{72})./s, letter =>
				letter === 'A' ? 'B' : 'A',
			);
			for (const content of ['', truncated, withDamagedKey, good.replace('january', 'janvier')]) {
				store(content);
				await operator.paste(restore, 'fails');
			}

			await operator.paste(recipe('salvaged'));
			expect(await chat()).toEqual(['january', 'june']);
			const oldSecret = read(volumes, 'config/secret');
			await operator.paste(restore.replace('monday.tar', globSync('salvaged-*', {cwd: operator.home})[0]!));
			if (example === 'kubernetes') {
				// Somebody works in a copy of the directory from before the restore.
				const newSecret = read(operator.home, 'secret');
				writeFileSync(join(operator.home, 'secret'), oldSecret, 'latin1');
				await operator.paste('kubectl apply -k .', 'fails');
				writeFileSync(join(operator.home, 'secret'), newSecret, 'latin1');
			}

			expect(read(volumes, 'config/secret')).not.toBe(oldSecret);
			await startAll();
			expect(await chat()).toEqual(['janvier']);

			// No replica can start any more.
			await operator.run('docker compose down');
			writeFileSync(join(volumes, 'config/secret'), '');
			store(good);
			await operator.pasteWithFailures(restore, () => {
				expect(read(archive)).toBe(good);
				if (example === 'kubernetes') expect(read(operator.home, 'secret')).toContain('PRIVATE KEY');
			});
			await startAll();
			expect(await chat()).toEqual(['january']);
		},
		timeoutMs,
	);
});

describe('the recipes for a host', () => {
	const backUp = recipeOf('docs/storage.md', 'backup monday');
	const restore = recipeOf('docs/storage.md', 'restore monday').split('\n').slice(0, 2).join(' && ');
	const rotate = recipeOf('docs/security.md', '--drop-invitations');
	const drop = recipeOf('docs/storage.md', '--last 1000');
	const log = 'replica-0/chat.jsonl';

	async function createHost() {
		const operator = new Operator({npx: 'exec "$@"'});
		const {home} = operator;
		const [port] = await freePorts(1);
		const replicas = [{id: 0, host: '127.0.0.1', port}];
		writeFileSync(join(home, 'cluster.json'), JSON.stringify({f: 0, replicas}));
		onCleanup(() => stopReplicas(join(home, 'data'), 0));
		const say = (text: string) => operator.run(`echo ${text} | paxos-chat --leave-running`);
		await say('january');
		return {operator, home, say};
	}

	test(
		'keep the newest messages, unless they restore an intact backup',
		async () => {
			const {operator, home, say} = await createHost();
			await operator.paste(restore, 'fails');
			await operator.paste(backUp);
			await say('february');
			await operator.paste(backUp, 'fails');
			const good = read(home, 'monday', log);
			for (const content of [good.slice(0, -9), good.replace('january', 'janvier')]) {
				writeFileSync(join(home, 'monday', log), content, 'latin1');
				expect(await operator.paste(restore, 'fails')).toContain('monday is damaged');
			}

			expect(textsIn(home, 'data', log)).toEqual(['january', 'february']);
			writeFileSync(join(home, 'monday', log), good, 'latin1');
			await operator.paste(restore);
			const texts = ['january'];
			for (const recipe of [restore, rotate, drop, drop]) {
				texts.push(`message${texts.length}`);
				await say(texts.at(-1)!);
				await operator.paste(recipe);
				expect(textsIn(home, 'data', log)).toEqual(texts);
			}
		},
		timeoutMs,
	);

	test('restore without a replica, or on a new machine', async () => {
		const {operator, home} = await createHost();
		await operator.paste(backUp);
		await operator.run('paxos-chat stop');
		for (const lost of ['data/replica-0', 'data cluster.json']) {
			await operator.run(`rm -r ${lost}`);
			await operator.paste(restore);
			expect(textsIn(home, 'data', log)).toEqual(['january']);
		}
	});

	test('do not rewind the chat when the printed advice for lost storage is followed twice', async () => {
		const {operator, home, say} = await createHost();
		const advice = salvageAdvice({config: 'cluster.json', chosenBy: 'directory', data: join(home, 'data')});
		const recipe = `paxos-chat stop; ${advice.split('run: ')[1]}`;
		await operator.paste(recipe);
		await say('june');
		await operator.paste(recipe);
		expect(textsIn(home, 'data', log)).toEqual(['january', 'june']);
	});

	for (const [document, words, target] of [
		['docs/assignment-machines.md', 'ssh $to', 'laptop/assignment-machines'],
		['examples/systemd/README.md', 'sudo mv', 'service'],
	] as const)
		test(`never overwrite the secret or the certificate of a chat (${words})`, async () => {
			const operator = new Operator({
				ssh: 'mkdir -p $1/data $1/assignment-machines && cd $1 && shift && exec sh -c "$*"',
				sudo: 'case $1 in mkdir | mv | test) exec "$@"; esac',
			});
			const recipe = recipeOf(document, words).replaceAll('/var/lib/paxos-chat', 'service');
			const setUp = async () => {
				writeFileSync(join(operator.home, 'cluster.json'), textOf('examples/docker/cluster.json'));
				await operator.paste(`rm -rf data; paxos-chat secret\n${recipe}\ntrue`);
				return ['cluster.json', 'data/secret'].map(name => read(operator.home, target, name));
			};
			const first = await setUp();
			expect(await setUp()).toEqual(first);
		});

	test('fail if the systemd service already has another chat, but can be repeated for the same one', async () => {
		const operator = new Operator({sudo: 'case $1 in ls | mkdir | mv | test) exec "$@"; esac'});
		const recipe = recipeOf('examples/systemd/README.md', 'sudo mv').replaceAll(
			'/var/lib/paxos-chat',
			'service',
		);
		const createChat = () => {
			writeFileSync(join(operator.home, 'cluster.json'), textOf('examples/docker/cluster.json'));
			return operator.run('paxos-chat secret');
		};
		await operator.paste(recipe, 'fails');
		await createChat();
		await operator.paste(recipe);
		await operator.paste(recipe);
		await createChat();
		const secret = read(operator.home, 'data/secret');
		await operator.paste(recipe, 'fails');
		expect(read(operator.home, 'data/secret')).toBe(secret);
	});
});

testWithNetwork(
	'the restore under systemd brings back the backup, and keeps the old chat',
	async () => {
		const hosts = ['ant', 'bee', 'cat'];
		const {operator, on} = createServices(hosts, network!);
		const run = (host: string, line: string) => operator.run(on(host, `sudo -iu paxos-chat ${line}`));
		const say = (text: string) => run('cat', `sh -c 'echo ${text} | paxos-chat'`);
		await run('ant', 'paxos-chat secret');
		await run('ant', 'paxos-chat ticket > ../../ticket');
		for (const id of [1, 2]) await run(hosts[id]!, `paxos-chat enroll --id ${id} < ../../ticket`);
		for (const host of hosts) await operator.run(on(host, 'sudo systemctl start paxos-chat'));
		await say('january');
		await run('ant', 'paxos-chat backup monday');
		await operator.run(on('ant', 'mv ../service/monday .'));
		await say('june');

		for (const {host, line} of stepsOf('examples/systemd/README.md', 'restore monday', hosts))
			await operator.paste(on(host, `{ ${line}; } ${line.endsWith('ticket') ? '>' : '<'} ../../ticket`));
		await say('july');
		expect((await run('cat', 'paxos-chat export')).match(/\w+$/gm)).toEqual(['january', 'july']);
		const oldLogs = globSync('*/service/data/former-*/replica-*/chat.jsonl', {cwd: operator.home});
		expect(oldLogs).toHaveLength(3);
		expect(oldLogs.flatMap(path => textsIn(operator.home, path))).toContain('june');
	},
	timeoutMs,
);
