import {mkdirSync, symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {readConfig} from '../../../../source/chat/model/configuration/config.ts';
import {refuseMissingReplicas} from '../../../../source/chat/storage/directory/stored-setup.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';

test("one replica's marker that is a broken link keeps no other replica from starting", async () => {
	const data = temporaryDirectory();
	const cluster = readConfig('cluster.json');
	for (const {id} of cluster.replicas) mkdirSync(join(data, `replica-${id}`));
	symlinkSync(join(data, 'unmounted/marker'), join(data, 'replica-0.used'));
	await expect(refuseMissingReplicas(cluster, {data, config: 'cluster.json'})).resolves.toBeUndefined();
});
