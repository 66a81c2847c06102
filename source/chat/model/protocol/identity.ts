import {
	createHash,
	createPrivateKey,
	createPublicKey,
	hkdfSync,
	type KeyObject,
	randomBytes,
	sign,
	verify,
} from 'node:crypto';
import type {ClusterIdentity, Handshake} from '../../../replication/index.ts';

/**
 * A device's identity across connections: an Ed25519 key pair derived from a secret word. Anyone
 * who knows the word can act as that device.
 */
export type Identity = {
	/**
	 * The secret: 160 random bits as 32 base32 characters (RFC 4648), which are easy to read aloud and type.
	 */
	readonly word: string;
	/** The public key, as 43 base64url characters. */
	readonly publicKey: string;
	readonly privateKey: KeyObject;
};

/** The fields that a hello signature covers. Each connection has a new nonce, which prevents replay. */
export type SignedHello = Pick<
	Handshake,
	keyof ClusterIdentity | 'version' | 'server' | 'serverNonce' | 'certificate'
>;

const base32 = 'abcdefghijklmnopqrstuvwxyz234567';

/** Encodes 32 secret bytes as a word. By default the bytes are random. */
export const newWord = (bytes: Uint8Array = randomBytes(32)): string =>
	Array.from(bytes, byte => base32[byte % base32.length]).join('');

/** Derives an identity from a word, or by default from a new random one. */
export function createIdentity(word = newWord()): Identity {
	const seed = Buffer.from(hkdfSync('sha256', word, '', 'paxos-chat identity', 32));
	const privateKey = createPrivateKey({
		key: Buffer.concat([privateKeyHeader, seed]),
		format: 'der',
		type: 'pkcs8',
	});
	return {word, publicKey: publicKeyOf(privateKey), privateKey};
}

/** Returns the `publicKey` of the identity that has this private key. */
export const publicKeyOf = (privateKey: KeyObject): string =>
	createPublicKey(privateKey).export({format: 'jwk'}).x!;

/** The bytes that precede the seed in PKCS #8 (RFC 8410, section 7). */
const privateKeyHeader = Buffer.from('302e020100300506032b657004220420', 'hex');

export const signHello = ({privateKey}: Identity, hello: SignedHello): string =>
	sign(null, signedBytes(hello), privateKey).toString('base64url');

/** Verifies a hello signature. `publicKey` and `signature` are untrusted base64url strings. */
export function isValidSignature(publicKey: string, signature: string, hello: SignedHello): boolean {
	try {
		const key = createPublicKey({key: {kty: 'OKP', crv: 'Ed25519', x: publicKey}, format: 'jwk'});
		return verify(null, signedBytes(hello), key, Buffer.from(signature, 'base64url'));
	} catch {
		return false;
	}
}

function signedBytes({version, cluster, rules, server, serverNonce, certificate}: SignedHello): Buffer {
	// A JSON array is unambiguous: different hellos never serialize to the same bytes.
	const fields = ['paxos-chat', version, 'client', cluster, rules, server, serverNonce];
	return Buffer.from(JSON.stringify([...fields, certificate ?? null]));
}

/**
 * Returns the id by which replicas know a device: the first 32 hex digits of the SHA-256 of its public key. A
 * person has the id of their first device, unless a revocation has detached it.
 */
export const deviceIdOf = (publicKey: string): string => shortHash(publicKey);

/** Hashes an invitation's word. The log stores only this hash. */
export const invitationHashOf = (word: string): string => shortHash(`invitation ${word}`);

const shortHash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);
