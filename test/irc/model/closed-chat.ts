import {Client} from '../../../source/chat/client/client.ts';
import {type Credentials, newCredentials} from '../../../source/chat/client/credentials.ts';
import {identityOfInvitation} from '../../../source/chat/client/invitation.ts';
import type {OpenFailure} from '../../../source/chat/client/session.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../../source/chat/protocol/identity.ts';
import {IrcGateway} from '../../../source/irc/irc-gateway.ts';
import {type InProcessCluster, startCluster} from '../../chat/server/test-cluster.ts';
import {createDevicesFile} from '../devices-file.ts';
import type {DeviceName} from './model.ts';

/** A real replica of a closed chat that has the model's people, and their gateway. */
export class ClosedChat {
	readonly cluster: InProcessCluster;
	port = 0;
	readonly #keys: Readonly<Record<DeviceName | 'operator', Credentials>>;
	#gateway: IrcGateway | undefined;
	#devicesFile = createDevicesFile();

	private constructor(cluster: InProcessCluster, operator: Credentials) {
		const invited = () => ({...newCredentials(), invitation: newWord()});
		const invitation = newWord();
		this.cluster = cluster;
		this.#keys = {
			operator,
			'owner@laptop': {...newCredentials(), secret: operator.secret},
			'owner@phone': invited(),
			'ann@laptop': invited(),
			'ann@phone': invited(),
			'bob@laptop': invited(),
			'cat@laptop': {identity: identityOfInvitation(invitation), invitation},
			'eve@laptop': newCredentials(),
		};
	}

	static async start(): Promise<ClosedChat> {
		const cluster = await startCluster(0, {open: false});
		const chat = new ClosedChat(cluster, await cluster.operator());
		await chat.#admitPeople();
		await chat.restartGateway();
		return chat;
	}

	async #admitPeople(): Promise<void> {
		const hashOf = (device: DeviceName) => invitationHashOf(this.#keys[device].invitation!);
		for (const nick of ['ann', 'bob', 'cat'] as const) {
			const invite = {
				type: 'invite',
				invitation: hashOf(`${nick}@laptop`),
				access: 'write',
				validForMs: 3_600_000,
			} as const;
			await this.change('operator', client => client.administer(invite, nick));
		}

		for (const nick of ['owner', 'ann', 'bob'] as const)
			await this.change(`${nick}@laptop`, client => client.session(nick).open());
		for (const nick of ['owner', 'ann'] as const) {
			const link = {type: 'link', invitation: hashOf(`${nick}@phone`)} as const;
			await this.change(`${nick}@laptop`, client => client.administer(link, nick));
			await this.change(`${nick}@phone`, client =>
				client.administer({type: 'addDevice', name: 'phone'}, nick),
			);
		}
	}

	passwordOf(device: DeviceName): string {
		const {identity, invitation} = this.#keys[device];
		return device === 'cat@laptop' ? `invitation-${invitation}` : identity.word;
	}

	idOf(device: DeviceName): string {
		return deviceIdOf(this.#keys[device].identity.publicKey);
	}

	/** Connects a device straight to the replica, as the TUI does, for the duration of `use`. */
	withClient<Result>(
		device: DeviceName | 'operator',
		use: (client: Client) => Promise<Result>,
	): Promise<Result> {
		const client = new Client({cluster: this.cluster.config, credentials: this.#keys[device]});
		return use(client).finally(() => client.close());
	}

	/** Like `withClient`, for a request that must succeed. */
	async change(
		device: DeviceName | 'operator',
		use: (client: Client) => Promise<OpenFailure | undefined>,
	): Promise<void> {
		const failure = await this.withClient(device, use);
		if (failure) throw new Error(`the replica refused ${device}: ${failure.reason}`);
	}

	/** Discards everything that the running gateway saves from now on, as if it had been killed. */
	freezeGatewayFile(): void {
		this.#devicesFile = createDevicesFile(this.#devicesFile.text);
	}

	async restartGateway(): Promise<void> {
		await this.#gateway?.close();
		this.freezeGatewayFile();
		this.#gateway = new IrcGateway({
			cluster: this.cluster.config,
			credentials: this.#keys['owner@laptop'],
			nick: 'owner',
			devicesFile: this.#devicesFile,
			log() {},
		});
		this.port = await this.#gateway.listen('127.0.0.1', 0);
	}

	async close(): Promise<void> {
		await this.#gateway?.close();
		await this.cluster.stop(0);
	}
}
