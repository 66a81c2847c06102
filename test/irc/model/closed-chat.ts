import {Client} from '../../../source/chat/client/client.ts';
import type {OpenFailure} from '../../../source/chat/client/session/session-results.ts';
import {type Credentials, newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {identityOfInvitation} from '../../../source/chat/model/people/invitation.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import type {Access} from '../../../source/chat/model/state/types.ts';
import {IrcGateway, type IrcGatewayOptions} from '../../../source/irc/irc-gateway.ts';
import {type InProcessCluster, startCluster} from '../../chat/server/test-cluster.ts';
import {createDevicesFile} from '../devices-file.ts';

/** A person's nick, and the name of one of their devices. */
export type NamedDevice = `${string}@${string}`;

/** Real replicas of a closed chat, the keys of its people, and their gateway. */
export class ClosedChat {
	readonly cluster: InProcessCluster;
	readonly keys = new Map<NamedDevice | 'operator', Credentials>();
	/** The port of the running gateway. */
	port = 0;
	#gateway: IrcGateway | undefined;
	#devicesFile = createDevicesFile();

	private constructor(cluster: InProcessCluster) {
		this.cluster = cluster;
	}

	/** Starts 2f+1 replicas, but no gateway. */
	static async start(f: number): Promise<ClosedChat> {
		const chat = new ClosedChat(await startCluster(f, {open: false}));
		chat.keys.set('operator', await chat.cluster.operator());
		return chat;
	}

	/** Invites a person, whose laptop has only the invitation's password. The nick may be a retired one. */
	async invite(nick: string, access: Access = 'write'): Promise<void> {
		const word = newWord();
		const invite = {
			type: 'invite',
			invitation: invitationHashOf(word),
			access,
			validForMs: 3_600_000,
			reissues: true,
		} as const;
		await this.change('operator', client => client.administer(invite, nick));
		this.keys.set(`${nick}@laptop`, {identity: identityOfInvitation(word), invitation: word});
	}

	/** Redeems a person's invitation with a random key, as `join` does. */
	async join(nick: string): Promise<void> {
		const laptop = `${nick}@laptop` as const;
		this.keys.set(laptop, {...this.keys.get(laptop), ...newCredentials()});
		await this.change(laptop, client => client.session(nick).open());
	}

	async linkPhone(nick: string): Promise<void> {
		const word = newWord();
		const link = {type: 'link', invitation: invitationHashOf(word)} as const;
		this.keys.set(`${nick}@phone`, {...newCredentials(), invitation: word});
		await this.change(`${nick}@laptop`, client => client.administer(link, nick));
		await this.change(`${nick}@phone`, client => client.administer({type: 'addDevice', name: 'phone'}, nick));
	}

	passwordOf(device: NamedDevice): string {
		const {identity, invitation} = this.keys.get(device)!;
		const isShort = invitation && identityOfInvitation(invitation).word === identity.word;
		return isShort ? `invitation-${invitation}` : identity.word;
	}

	idOf(device: NamedDevice): string {
		return deviceIdOf(this.keys.get(device)!.identity.publicKey);
	}

	/** Connects a device straight to the replica, as the TUI does, for the duration of `use`. */
	withClient<Result>(
		device: NamedDevice | 'operator',
		use: (client: Client) => Promise<Result>,
	): Promise<Result> {
		const client = new Client({
			cluster: this.cluster.config,
			credentials: this.keys.get(device)!,
			withGroups: true,
		});
		return use(client).finally(() => client.close());
	}

	/** Like `withClient`, for a request that must succeed. */
	async change(
		device: NamedDevice | 'operator',
		use: (client: Client) => Promise<OpenFailure | undefined>,
	): Promise<void> {
		const failure = await this.withClient(device, use);
		if (failure) throw new Error(`the replica refused ${device}: ${failure.reason}`);
	}

	/** Discards everything that the running gateway saves from now on, as if it had been killed. */
	freezeGatewayFile(): void {
		this.#devicesFile = createDevicesFile(this.#devicesFile.text);
	}

	/** Starts a gateway with the key of `owner@laptop`, after stopping the previous one. */
	async restartGateway(options: Partial<IrcGatewayOptions> = {}): Promise<void> {
		await this.#gateway?.close();
		this.#gateway = new IrcGateway({
			cluster: this.cluster.config,
			credentials: this.keys.get('owner@laptop')!,
			nick: 'owner',
			devicesFile: this.#devicesFile,
			log() {},
			...options,
		});
		this.port = await this.#gateway.listen('127.0.0.1', 0);
	}

	async close(): Promise<void> {
		await this.#gateway?.close();
		for (const {id} of this.cluster.config.replicas) await this.cluster.stop(id);
	}
}
