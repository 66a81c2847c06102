import {generateKeyPairSync} from 'node:crypto';
import {mkdirSync, readdirSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {Flags} from '../../../cli/arguments/flags.ts';
import {loadContext} from '../../../cli/cluster/context.ts';
import {findOwnReplicas} from '../../../cli/cluster/own-replicas.ts';
import {applyReplicaCount} from '../../../cli/cluster/replica-count.ts';
import {rememberReplicas} from '../../../source/chat/device/chat-folder.ts';
import {
	knownReplicasPath,
	readKnownReplicas,
	writeKnownReplicas,
} from '../../../source/chat/model/configuration/known-replicas.ts';
import type {KnownReplicas} from '../../../source/chat/model/protocol/events.ts';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {found} from '../../../source/chat/storage/directory/founding.ts';
import {createCertificate} from '../../../source/common/sockets/self-signed.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const home = temporaryDirectory();

const known = (slot: number, id: number) => ({
	slot,
	places: [{id, host: '127.0.0.1', port: 7100 + id}],
	nextId: id + 1,
});

/** Writes the configuration of a single-replica cluster, and returns flags that select it. */
function flagsFor(name: string, more: object = {}): Flags {
	const config = join(home, `${name}.json`);
	writeFileSync(config, JSON.stringify({f: 0, replicas: [{id: 0, host: '127.0.0.1', port: 7100}], ...more}));
	return {config, data: join(home, name)} as Flags;
}

const idsOf = async (flags: Flags) => (await loadContext(flags)).cluster.replicas.map(({id}) => id);

test('the newest replica list is kept until a cluster is founded or restored', () => {
	const write = fc.tuple(fc.nat(4), fc.nat(4), fc.constantFrom('1', '2'));
	fc.assert(
		fc.property(fc.array(write), writes => {
			const path = knownReplicasPath(temporaryDirectory());
			let lists: KnownReplicas[] = [];
			for (const [slot, id, digit] of writes) {
				const list = {...known(slot, id), cluster: digit.repeat(32)};
				if (slot === 0 || list.cluster !== lists[0]?.cluster) lists = [];
				lists.push(list);
				writeKnownReplicas(path, list);
				expect(readKnownReplicas(path)).toEqual(lists.toSorted((one, other) => one.slot - other.slot).at(-1));
			}
		}),
	);
});

test('an unchanged replica list is not written again', () => {
	const path = knownReplicasPath(temporaryDirectory());
	writeKnownReplicas(path, known(0, 1));
	const {ino} = statSync(path);
	writeKnownReplicas(path, known(0, 1));
	expect(statSync(path).ino).toBe(ino);
});

test('a new chat ignores the replica list of an earlier chat at the same addresses', async () => {
	rememberReplicas(await loadContext(flagsFor('earlier')), known(8, 4));
	expect(await idsOf(flagsFor('new'))).toEqual([0]);
});

test('a joined cluster uses its own last known replica list', async () => {
	const joined = (name: string, digit: string) =>
		flagsFor(name, {invitation: {cluster: digit.repeat(32), word: newWord()}});
	rememberReplicas(await loadContext(joined('one', '1')), known(8, 4));
	expect(await idsOf(joined('one', '1'))).toEqual([4]);
	expect(await idsOf(joined('two', '2'))).toEqual([0]);
});

test('a member prefers a learned address to the listed one only after a restore', async () => {
	const flags = flagsFor('moved', {invitation: {cluster: '3'.repeat(32), word: newWord()}});
	const learnFrom = async (digit: string) => {
		const places = [{id: 0, host: 'dog', port: 7100}];
		rememberReplicas(await loadContext(flags), {slot: 0, places, nextId: 1, cluster: digit.repeat(32)});
		return (await loadContext(flags)).cluster.replicas;
	};
	expect(await learnFrom('3')).toMatchObject([{host: '127.0.0.1'}]);
	expect(await learnFrom('4')).toMatchObject([{host: 'dog', fallback: {host: '127.0.0.1'}}]);
});

test('--replicas N creates a chat with N replicas, even with a local cluster.json', async () => {
	const five = flagsFor('five');
	await applyReplicaCount({...five, replicas: '5'} as Flags);
	expect(await idsOf(five)).toEqual([0, 1, 2, 3, 4]);
	expect(readdirSync(five.data)).toContain('.gitignore');
	const joined = flagsFor('joined', {invitation: {cluster: '1'.repeat(32), word: newWord()}});
	await expect(applyReplicaCount({...joined, replicas: '5'} as Flags)).rejects.toThrow(
		'lists other machines',
	);
});

test('the replica list in DATA is ignored only if its secret fails to match the certificate', async () => {
	const certificate = await createCertificate(generateKeyPairSync('ec', {namedCurve: 'P-256'}).privateKey);
	const team = flagsFor('team', {tls: true, certificate});
	writeKnownReplicas(knownReplicasPath(team.data), known(1, 7));
	expect(await idsOf(team)).toEqual([7]);
	await found(team.data, [7]);
	expect(await idsOf(team)).toEqual([0]);
	expect(await idsOf({...flagsFor('local'), data: team.data})).toEqual([7]);
});

test('a replica that has left the cluster is told so when it is started again', async () => {
	const flags = flagsFor('released');
	mkdirSync(join(flags.data, 'replica-1'), {recursive: true});
	await expect(findOwnReplicas('replica', ['1'], await loadContext(flags))).rejects.toThrow(
		`${knownReplicasPath(flags.data)}, which lists the added ones, is missing or damaged`,
	);
	writeFileSync(join(flags.data, 'replica-1', 'released'), '');
	await expect(findOwnReplicas('replica', ['1'], await loadContext(flags))).rejects.toThrow(
		'replica 1 has left the cluster',
	);
});
