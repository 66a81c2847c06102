import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {newCredentials} from '../../source/chat/client/credentials.ts';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {readConfig} from '../../source/chat/config.ts';
import {createIdentity} from '../../source/chat/protocol/identity.ts';
import {annotatedText} from '../../source/chat/state/amendments.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {copySet, filesBelow, findFile} from './stored-files.ts';

/** A copy of a set, in which the chat has been moved to free ports. */
export class StoredChat {
	readonly root: string;
	readonly config: ClusterConfig;
	readonly #cluster: InProcessCluster;

	static async copy(set: string): Promise<StoredChat> {
		return new StoredChat(copySet(set), await InProcessCluster.create(1));
	}

	private constructor(root: string, cluster: InProcessCluster) {
		this.root = root;
		this.#cluster = cluster;
		const oldPorts = readConfig(this.path('cluster.json')).replicas.map(({port}) => port);
		const move = (_: string, key: string, port: string) =>
			`${key}${cluster.config.replicas[oldPorts.indexOf(Number(port))]!.port}`;
		for (const name of filesBelow(root).filter(name => /\.json$|\/replicas$/.test(name)))
			writeFileSync(
				this.path(name),
				readFileSync(this.path(name), 'utf8').replace(/("port": ?)(\d+)/g, move),
			);
		this.config = readConfig(this.path('cluster.json'));
	}

	path(name: string): string {
		return join(this.root, name);
	}

	/** Starts replicas from a data directory in the copy. */
	async start({data = 'data', ids = [0, 1, 2]} = {}) {
		const options = {cluster: this.config, dataDirectory: this.path(data)};
		return Promise.all(ids.map(id => this.#cluster.start(id, options)));
	}

	async stop(): Promise<void> {
		await Promise.all([...this.#cluster.servers.keys()].map(id => this.#cluster.stop(id)));
	}

	/** Connects a client with these credentials. */
	client(credentials = newCredentials()) {
		return this.#cluster.connect({cluster: this.config, credentials});
	}

	/** Connects with the key of a stored device. `read` resolves with one line for each message of a room. */
	async connect(device: string, nick = device) {
		const word = readFileSync(findFile(this.path(`devices/${device}`), /identity$/), 'utf8').trim();
		const client = this.client({identity: createIdentity(word)});
		const session = client.userSession(nick);
		await session.open();
		const read = async (room: string) =>
			(await client.read({room, limit: 50})).map(each => `${each.nick}: ${annotatedText(each)}`);
		return {client, session, read};
	}
}
