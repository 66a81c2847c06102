import {
	createECDH,
	createPrivateKey,
	createPublicKey,
	hkdfSync,
	type KeyObject,
	X509Certificate,
} from 'node:crypto';

/** The curves that both TLS 1.3 and Web Crypto have, by their names in OpenSSL. */
const curves: Readonly<Record<string, 'P-256' | 'P-384' | 'P-521'>> = {
	prime256v1: 'P-256',
	secp384r1: 'P-384',
	secp521r1: 'P-521',
};

const curveOf = (key: KeyObject) => curves[key.asymmetricKeyDetails?.namedCurve ?? ''];

/** Whether `createCertificate` supports a key. */
export const canCertify = (key: KeyObject): boolean =>
	key.asymmetricKeyType === 'rsa' || curveOf(key) !== undefined;

/** Derives a TLS key from a secret, so that all who know the secret have the same key. */
export function deriveKey(secret: Buffer): KeyObject {
	const ecdh = createECDH('prime256v1');
	const privateKey = Buffer.from(hkdfSync('sha256', secret, '', 'paxos-chat certificate', 32));
	ecdh.setPrivateKey(privateKey);
	const point = ecdh.getPublicKey();
	const [d, x, y] = [privateKey, point.subarray(1, 33), point.subarray(33)].map(part =>
		part.toString('base64url'),
	) as [string, string, string];
	return createPrivateKey({key: {kty: 'EC', crv: 'P-256', d, x, y}, format: 'jwk'});
}

/** Encodes a private key as PKCS #8 in PEM. */
export const pemOf = (key: KeyObject): string => key.export({type: 'pkcs8', format: 'pem'}).toString();

/**
 * Creates a self-signed certificate, as base64 DER. It is valid from 1970 to 9999, so that neither expiry nor
 * a wrong clock can stop a cluster.
 */
export async function createCertificate(key: KeyObject): Promise<string> {
	const {generate} = await import('selfsigned');
	const {cert} = await generate([{name: 'commonName', value: 'paxos-chat'}], {
		keyType: key.asymmetricKeyType === 'rsa' ? 'rsa' : 'ec',
		curve: curveOf(key) ?? 'P-256',
		algorithm: 'sha256',
		notBeforeDate: new Date(0),
		notAfterDate: new Date('9999-12-31'),
		keyPair: {
			privateKey: pemOf(key),
			publicKey: createPublicKey(key).export({type: 'spki', format: 'pem'}).toString(),
		},
	});
	return new X509Certificate(cert).raw.toString('base64');
}
