import {existsSync, readdirSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {resolveChatForAnyKey} from '../../source/chat/device/chat-folder.ts';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {newCredentials} from '../../source/chat/model/people/credentials.ts';
import {createIdentity} from '../../source/chat/model/protocol/identity.ts';
import {annotatedText} from '../../source/chat/model/text/plain-text.ts';
import {InProcessCluster} from '../chat/server/test-cluster.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {copySet, deviceVariables, filesBelow, findFile} from './stored-files.ts';

/** A copy of a set, in which the chat has been moved to free ports. */
export class StoredChat {
	readonly root: string;
	readonly config: ClusterConfig;
	readonly #cluster: InProcessCluster;
	readonly #newPorts: ReadonlyMap<number, number>;

	/** Copies the chat at the top of a set, or the one in its folder `personal` or `trimmed`. */
	static async copy(set: string, folder = '.'): Promise<StoredChat> {
		return new StoredChat(join(copySet(set), folder), await InProcessCluster.create(1));
	}

	private constructor(root: string, cluster: InProcessCluster) {
		this.root = root;
		this.#cluster = cluster;
		const stored = readConfig(this.path('cluster.json'));
		const oldPorts = stored.replicas.map(({port}) => port);
		this.#newPorts = new Map(oldPorts.map((port, id) => [port, cluster.config.replicas[id]!.port]));
		for (const name of filesBelow(root).filter(name => /\.json$|\/replicas$/.test(name)))
			writeFileSync(this.path(name), this.withNewPorts(readFileSync(this.path(name), 'utf8')));
		this.config = readConfig(this.path('cluster.json'));
		// Without TLS, a device names a chat's folder after its ports.
		const [oldName, newName] = [stored, this.config].map(each => resolveChatForAnyKey(each, {}).folder.name);
		for (const device of readdirSync(this.path('devices'))) {
			const chats = join(root, 'devices', device, 'share/paxos-chat/chats');
			if (existsSync(join(chats, oldName!))) renameSync(join(chats, oldName!), join(chats, newName!));
		}
	}

	/** Replaces the chat's stored ports in a JSON text. */
	withNewPorts(text: string): string {
		return text.replace(/(?<="port": ?)\d+/g, port => `${this.#newPorts.get(Number(port)) ?? port}`);
	}

	path(name: string): string {
		return join(this.root, name);
	}

	/** Starts replicas from a data directory in the copy. */
	async start({data = 'data', ids = this.config.replicas.map(({id}) => id)} = {}) {
		const options = {cluster: this.config, dataDirectory: this.path(data)};
		return Promise.all(ids.map(id => this.#cluster.start(id, options)));
	}

	async stop(): Promise<void> {
		await Promise.all([...this.#cluster.servers.keys()].map(id => this.#cluster.stop(id)));
	}

	/** Connects a client with these credentials. */
	client(credentials = newCredentials()) {
		return this.#cluster.connect({cluster: this.config, credentials, withGroups: true});
	}

	/**
	 * Returns the options that run a command as a device, away from the replicas' cluster.json unless `cwd` has
	 * it.
	 */
	onDevice(device: string, cwd = temporaryDirectory()) {
		return {cwd, environment: {...deviceVariables(this.root, device), USER: device}};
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
