import {X509Certificate} from 'node:crypto';
import {describe, expect, test} from '@jest/globals';
import {generate} from 'selfsigned';
import {
	type ClusterConfig,
	type Invitation,
	withReplicas,
} from '../../../../source/chat/model/configuration/cluster.ts';
import {parseConfig} from '../../../../source/chat/model/configuration/config.ts';
import {decodeInvitation, encodeInvitation} from '../../../../source/chat/model/people/invitation.ts';
import {newWord} from '../../../../source/chat/model/protocol/identity.ts';

const {cert} = await generate([{name: 'commonName', value: 'paxos-chat'}], {keyType: 'ec'});
const certificate = new X509Certificate(cert).raw.toString('base64');
const hosts = ['ant.example.org', 'bee.example.org', 'fd00::3'];
const cluster = parseConfig(
	JSON.stringify({
		f: 1,
		replicas: hosts.map((host, id) => ({id, host, port: 7100, bind: '::'})),
		certificate,
		sessions: 77,
	}),
	'cluster.json',
);
const invitation = {cluster: '0123456789abcdef'.repeat(2), word: newWord(), nick: 'bob'};
const line = encodeInvitation(cluster, invitation);
const incomplete = 'this invitation is incomplete or mistyped: copy the whole line';

describe('an invitation', () => {
	test('is a short line with everything a client needs', () => {
		expect(line).toMatch(/^[\w-]{100,700}$/);
		const decoded = decodeInvitation(line);
		expect(decoded.invitation).toEqual(invitation);
		expect(decoded.cluster.replicas).toEqual(
			cluster.replicas.map(replica => ({...replica, bind: replica.host.includes(':') ? replica.host : '::'})),
		);
	});

	test('lists the current replicas after machines were replaced', () => {
		const places = hosts.map((host, index) => ({id: index + 5, host, port: 7100}));
		const changed = withReplicas(cluster, {
			places: [{...places[0]!, id: 2, port: 7101, isLeaving: true}, ...places],
		});
		const {replicas} = decodeInvitation(encodeInvitation(changed, invitation)).cluster;
		expect(replicas.map(({id, host, port}) => ({id, host, port}))).toEqual(places);
	});

	test('preserves the TLS setting of a single-machine cluster', () => {
		const replicas = [{id: 0, host: '127.0.0.1', port: 7100}];
		const local = (more: object) => parseConfig(JSON.stringify({f: 0, replicas, ...more}), 'cluster.json');
		for (const config of [local({}), local({tls: true, certificate})])
			expect(decodeInvitation(encodeInvitation(config, invitation)).cluster.replicas).toEqual(
				config.replicas,
			);
	});

	test('is told from a password for IRC, which the error does not quote', () => {
		const password = `invitation-${invitation.word}`;
		for (const text of [password, `your password is "${password}".`]) {
			expect(() => decodeInvitation(text)).toThrow('this is a password for an IRC client');
			expect(() => decodeInvitation(text)).not.toThrow(invitation.word);
		}

		expect(decodeInvitation(`${password}\n${line}`).invitation).toEqual(invitation);
	});

	test('is rejected if truncated or mistyped at any position', () => {
		for (let index = 0; index < line.length; index++) {
			const wrong = line[index] === '7' ? '8' : '7';
			for (const text of [
				line.slice(0, index),
				line.slice(0, index) + line.slice(index + 1),
				`${line.slice(0, index)}${wrong}${line.slice(index + 1)}`,
				`${line.slice(0, index)}${wrong}${line.slice(index)}`,
			]) {
				if (/^paxos-chat-1?[78]/.test(text) || text.endsWith(line)) continue;
				expect(() => decodeInvitation(text)).toThrow(incomplete);
			}
		}

		expect(() => decodeInvitation(line.replace('-1-', '-2-'))).toThrow('from another version of paxos-chat');
	});

	test.each<[string, {replicas?: unknown; invitation?: unknown}, string]>([
		['an invalid address', {replicas: [{id: 0, host: '$(reboot)', port: 1}]}, 'replicas[0].host: must be'],
		['no word', {invitation: undefined}, 'has no token'],
		['a wrong word', {invitation: {...invitation, word: 'secret'}}, 'invitation.word: is damaged'],
		['a wrong name', {invitation: {...invitation, nick: '\u001B[31m'}}, 'invitation.nick: must be 1 to 16'],
		['too much text', {invitation: 'A'.repeat(100_000)}, incomplete],
	])('with %s is refused', (_, forged, reason) => {
		const {replicas, invitation: content} = {replicas: cluster.replicas, invitation, ...forged};
		const text = encodeInvitation({...cluster, replicas} as ClusterConfig, content as Invitation);
		expect(() => decodeInvitation(text)).toThrow(reason);
	});
});
