import {createHash, createHmac, X509Certificate} from 'node:crypto';
import {join} from 'node:path';
import {messageOf} from '../../common/errors.ts';
import {ensureKeyFile} from '../../common/files/key-file.ts';
import {userDirectory} from '../../common/files/user-directory.ts';
import {createCertificate, deriveKey, pemOf} from '../../common/sockets/self-signed.ts';
import {refusal} from '../node-errors.ts';
import type {NodeOptions} from '../options.ts';

type SecurityOptions = Pick<NodeOptions<never, unknown, never>, 'secret' | 'tls'>;

/**
 * The credentials by which the nodes of a cluster recognize each other. None is stored in a node's directory.
 */
export type NodeCredentials = {
	/** The key that signs requests to join, and the handshakes of peers. */
	readonly key: Buffer;
	/**
	 * This node's TLS key and certificate, and the certificate that it expects of others or of their authority.
	 */
	readonly tls: Required<NonNullable<SecurityOptions['tls']>>;
	/**
	 * Accompanies every dial of a member, inside TLS. It grants nothing, but tells that dial from a stranger's.
	 */
	readonly memberToken: string;
};

/**
 * Derives the credentials from `secret`, or else from the key of this account. Rejects if that is unusable.
 */
export async function deriveCredentials({
	secret = accountSecret(),
	tls,
}: SecurityOptions): Promise<NodeCredentials> {
	const key = createHash('sha256').update(`paxos-chat node\n${secret}`).digest();
	const own: NonNullable<SecurityOptions['tls']> = tls ?? (await deriveTls(key));
	return {
		key,
		tls: {key: own.key, cert: own.cert, ca: own.ca ?? own.cert},
		memberToken: createHmac('sha256', key).update('member token').digest('hex'),
	};
}

async function deriveTls(secret: Buffer): Promise<{readonly key: string; readonly cert: string}> {
	const key = deriveKey(secret);
	const certificate = new X509Certificate(Buffer.from(await createCertificate(key), 'base64'));
	return {key: pemOf(key), cert: certificate.toString()};
}

function accountSecret(): string {
	try {
		return ensureKeyFile(join(userDirectory(), 'node-key')).toString('hex');
	} catch (error) {
		throw refusal(
			'MISCONFIGURED',
			`a node without \`secret\` needs a private key file of this account (${messageOf(error)}): give all nodes the same \`secret\`, or set XDG_DATA_HOME to a writable directory`,
			{cause: error},
		);
	}
}
