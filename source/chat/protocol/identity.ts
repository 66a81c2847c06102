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
import type {ReplicaId} from '../../consensus/index.ts';
import type {ClusterIdentity} from '../../replication/index.ts';

/**
 * Who somebody is, on all connections and devices: an Ed25519 key that is made from one word. Whoever knows the word
 * is that person.
 */
export type Identity = {
	/** 32 characters: 160 random bits in base32 (RFC 4648), which are easy to read out and to type. */
	readonly word: string;
	/** 43 characters of base64url. */
	readonly publicKey: string;
	readonly privateKey: KeyObject;
};

/** What a signature covers. The replica adds a new nonce to every connection, so that none can be used again. */
export type SignedHello = ClusterIdentity & {
	/** Version of the protocol. */
	readonly version: number;
	/** The replica that was dialed, and the nonce of its challenge. */
	readonly server: ReplicaId;
	readonly serverNonce: string;
	/** See `Handshake`. */
	readonly certificate?: string | undefined;
};

const base32 = 'abcdefghijklmnopqrstuvwxyz234567';

/** Returns a new word, or the one that 32 secret bytes stand for. */
export const newWord = (bytes: Uint8Array = randomBytes(32)): string =>
	Array.from(bytes, byte => base32[byte % base32.length]).join('');

/** Returns the identity of a word, by default of a new one. */
export function createIdentity(word = newWord()): Identity {
	const seed = Buffer.from(hkdfSync('sha256', word, '', 'paxos-chat identity', 32));
	const privateKey = createPrivateKey({
		key: Buffer.concat([privateKeyHeader, seed]),
		format: 'der',
		type: 'pkcs8',
	});
	const {x} = createPublicKey(privateKey).export({format: 'jwk'});
	return {word, publicKey: x!, privateKey};
}

/** The bytes before the seed in PKCS #8 (RFC 8410, section 7). */
const privateKeyHeader = Buffer.from('302e020100300506032b657004220420', 'hex');

export const signHello = ({privateKey}: Identity, hello: SignedHello): string =>
	sign(null, signedBytes(hello), privateKey).toString('base64url');

/** Both `publicKey` and `signature` are untrusted text in base64url. */
export function isValidSignature(publicKey: string, signature: string, hello: SignedHello): boolean {
	try {
		const key = createPublicKey({key: {kty: 'OKP', crv: 'Ed25519', x: publicKey}, format: 'jwk'});
		return verify(null, signedBytes(hello), key, Buffer.from(signature, 'base64url'));
	} catch {
		return false;
	}
}

function signedBytes({version, cluster, rules, server, serverNonce, certificate}: SignedHello): Buffer {
	// JSON is unambiguous: two different greetings never have the same text.
	const fields = ['paxos-chat', version, 'client', cluster, rules, server, serverNonce];
	return Buffer.from(JSON.stringify([...fields, certificate ?? null]));
}

/** How replicas know a person: the first 32 hex digits of the SHA-256 of the public key. */
export const personIdOf = (publicKey: string): string => shortHash(publicKey);

/** What the log keeps of the word of an invitation. */
export const invitationHashOf = (word: string): string => shortHash(`invitation ${word}`);

const shortHash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);
