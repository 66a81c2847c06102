/** @stall-free-clock */
import {writeFileSync} from 'node:fs';
import {beforeAll, describe, expect, test} from '@jest/globals';
import type {Flags} from '../../../cli/arguments/flags.ts';
import {checkAddresses} from '../../../cli/cluster/cluster-probe.ts';
import {Monitor} from '../../../source/chat/admin/monitor/monitor.ts';
import {ensureCertificate} from '../../../source/chat/model/configuration/certificate.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {newSecret} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {systemHost} from '../../../source/replication/index.ts';
import {InProcessCluster, startCluster} from '../../chat/server/test-cluster.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const flagsOf = (chosenBy: Flags['chosenBy']) => ({chosenBy, data: temporaryDirectory()}) as Flags;

describe("another chat's replica", () => {
	let plain: ClusterConfig;
	let encrypted: ClusterConfig;

	beforeAll(async () => {
		const cluster = await InProcessCluster.create(0);
		plain = cluster.config;
		writeFileSync(cluster.configPath, JSON.stringify({...plain, open: false, tls: true}));
		await ensureCertificate(cluster.configPath, {data: cluster.dataDirectory(0)});
		encrypted = readConfig(cluster.configPath);
		await cluster.start(0, {cluster: encrypted});
	});

	test('keeps the built-in configuration from founding a chat if it uses TLS', async () => {
		await expect(checkAddresses(plain, flagsOf('builtIn'))).rejects.toThrow('--config');
		await expect(checkAddresses(plain, flagsOf('directory'))).resolves.toEqual(new Map());
	});

	test('keeps the built-in configuration from founding a chat if it has another id', async () => {
		const {config} = await startCluster(0);
		const replicas = config.replicas.map(replica => ({...replica, id: 1}));
		await expect(checkAddresses({replicas}, flagsOf('builtIn'))).rejects.toThrow('--config');
	});

	test('is reported to an operator as having a different secret, although it asks for an invitation', async () => {
		const credentials = {...newCredentials(), secret: newSecret(systemHost)};
		const {replicas} = await closeAfterTest(new Monitor({cluster: encrypted, credentials})).once();
		expect(replicas).toMatchObject([{why: 'is running, but has a different secret'}]);
	});
});
