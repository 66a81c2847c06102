import {execFile} from 'node:child_process';
import {promisify} from 'node:util';
import {describe, expect, test} from '@jest/globals';
import * as chat from '../source/chat/index.ts';
import * as consensus from '../source/consensus/public.ts';
import {freePorts} from '../source/demo/harness/cluster-files.ts';
import * as node from '../source/node/index.ts';
import {root, textOf} from './source-files.ts';
import {temporaryDirectory} from './support/temporary-directory.ts';

const list = textOf('docs/exports.txt');
const sectionOf = (entry: string): string => list.split(/^# /m).find(text => text.startsWith(`${entry}\n`))!;
const namesOf = (pattern: RegExp, text: string) =>
	Array.from(text.matchAll(pattern), ([, name]) => name!).sort();

/** Returns the members that the list has for an exported class or type. */
function listedMembers(entry: string, name: string): readonly string[] {
	const [block] = new RegExp(`^export \\w+ ${name}\\b.*(?:\n\t.*)+`, 'm').exec(sectionOf(entry))!;
	return namesOf(/^\t(\w+)\??:/gm, block);
}

/** Returns the members that a program can reach on an object, whether they are its own or inherited. */
function reachableMembers(object: object): readonly string[] {
	const prototype = Object.getPrototypeOf(object);
	if (prototype === null) return [];
	const own = Object.getOwnPropertyNames(object).filter(name => name !== 'constructor');
	return [...own, ...reachableMembers(prototype)].sort();
}

test('docs/exports.txt is what `npm run exports` writes', async () => {
	const {stdout} = await promisify(execFile)(process.execPath, ['test/tools/list-exports.ts'], {cwd: root});
	expect(stdout).toBe(list);
});

describe.each([
	['paxos-chat', chat, 'docs/client.md'],
	['paxos-chat/node', node, 'docs/node.md'],
	['paxos-chat/consensus', consensus, 'source/consensus/README.md'],
])('%s', (entry, module, page) => {
	test('exports the listed values and no others', () => {
		expect(Object.keys(module).sort()).toEqual(namesOf(/^export (?:value|class) (\w+)/gm, sectionOf(entry)));
	});

	test(`exports only what ${page} names`, () => {
		const code = textOf(page)
			.match(/```[\s\S]*?```|`[^`]+`/g)!
			.join(' ');
		const words = new Set(code.match(/\w+/g));
		expect(namesOf(/^export \w+ (\w+)/gm, sectionOf(entry)).filter(name => !words.has(name))).toEqual([]);
	});
});

describe('at run time, only the listed members can be reached', () => {
	const directory = temporaryDirectory();

	test('on a replica of the core', () => {
		const options = {...consensus.defaultOptions, id: 0, storageId: '0'};
		const replica = new consensus.Replica(options, {keyOf: String, sizeOf: () => 1}, []);
		expect(reachableMembers(replica)).toEqual(listedMembers('paxos-chat/consensus', 'Replica'));
	});

	test('on a node', async () => {
		const [port] = await freePorts(1);
		const machine = {apply: () => 0, snapshot: () => 0, restore: () => {}};
		const started = await node.startNode({directory, address: `127.0.0.1:${port}`, found: true, ...machine});
		await started.stop();
		expect(reachableMembers(started)).toEqual(listedMembers('paxos-chat/node', 'Node'));
	});

	test('on a client, its store and its sessions', async () => {
		const client = await connectToNothing();
		client.close();
		expect(reachableMembers(client)).toEqual(listedMembers('paxos-chat', 'Client'));
		expect(reachableMembers(client.store)).toEqual(listedMembers('paxos-chat', 'ClientStore'));
		for (const session of [client.session('ann'), client.userSession('ann')])
			expect(reachableMembers(session)).toEqual(listedMembers('paxos-chat', 'Session'));
	});
});

/** Creates a client whose replicas are not running. */
async function connectToNothing(): Promise<chat.Client> {
	const cluster = chat.readConfig(`${root}/cluster.json`);
	const ports = await freePorts(cluster.replicas.length);
	const replicas = cluster.replicas.map((replica, index) => ({...replica, port: ports[index]!}));
	return chat.connect({cluster: {...cluster, replicas}, credentials: {identity: chat.createIdentity()}});
}
