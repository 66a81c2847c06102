import {dirname, join} from 'node:path';
import {readSecret} from '../dist/source/chat/model/configuration/cluster-secret.js';
import {type Credentials, newCredentials} from '../dist/source/chat/model/people/credentials.js';

/**
 * Returns credentials that include the secret of a `BenchCluster`, because clients without it are
 * rate-limited.
 */
export const readCredentials = async (configPath: string): Promise<Credentials> => ({
	...newCredentials(),
	secret: await readSecret({data: join(dirname(configPath), 'data')}),
});
