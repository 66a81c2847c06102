import {createCipheriv, createHmac} from 'node:crypto';
import {once} from 'node:events';
import {connect} from 'node:net';
import {Duplex} from 'node:stream';
import {connect as connectEncrypted} from 'node:tls';
import {onCleanup} from '../support/cleanup.ts';

/** The plaintext of one TLS record, with one character per byte, or a request to update the keys. */
export type TlsRecord = string | {readonly updatesKeys: true};

const [handshakeType, dataType] = [22, 23];
const keyUpdate = Buffer.from([24, 0, 0, 1, 1]);

/**
 * Completes a TLS 1.3 handshake, sends records that it has encrypted itself (RFC 8446, section 5.2), and
 * waits until the listener has hung up. Node's client can neither update its keys nor send tiny records.
 */
export async function sendRecords(port: number, records: readonly TlsRecord[]): Promise<void> {
	const tcp = connect({host: '127.0.0.1', port}).on('error', () => {});
	onCleanup(() => tcp.destroy());
	const closed = new Promise(resolve => tcp.once('close', resolve));
	const bridge = new Duplex({read() {}, write: (data, _, done) => tcp.write(data, () => done())});
	tcp.on('data', data => bridge.push(data));
	const tls = connectEncrypted({
		socket: bridge,
		rejectUnauthorized: false,
		ciphers: 'TLS_AES_256_GCM_SHA384',
	});
	let secret: Buffer = Buffer.alloc(0);
	tls.on('keylog', line => {
		const [label, , hex = ''] = line.toString().trim().split(' ');
		if (label === 'CLIENT_TRAFFIC_SECRET_0') secret = Buffer.from(hex, 'hex');
	});
	await Promise.race([once(tls.resume(), 'session'), closed]);
	tls.destroy();
	if (tcp.destroyed) return;
	let sequence = 0;
	for (const record of records) {
		if (typeof record === 'string')
			tcp.write(seal(secret, sequence++, dataType, Buffer.from(record, 'latin1')));
		else {
			tcp.write(seal(secret, sequence, handshakeType, keyUpdate));
			secret = expand(secret, 'traffic upd', 48);
			sequence = 0;
		}
	}

	await closed;
}

function seal(secret: Buffer, sequence: number, type: number, content: Buffer): Buffer {
	const length = content.length + 17;
	const header = Buffer.from([dataType, 3, 3, length >> 8, length & 255]);
	const nonce = expand(secret, 'iv', 12);
	nonce.writeInt32BE(nonce.readInt32BE(8) ^ sequence, 8);
	const cipher = createCipheriv('aes-256-gcm', expand(secret, 'key', 32), nonce).setAAD(header);
	const body = cipher.update(Buffer.concat([content, Buffer.from([type])]));
	return Buffer.concat([header, body, cipher.final(), cipher.getAuthTag()]);
}

/** HKDF-Expand-Label with an empty context, for up to 48 bytes. */
function expand(secret: Buffer, label: string, length: number): Buffer {
	const name = `tls13 ${label}`;
	const info = String.fromCharCode(0, length, name.length) + name + String.fromCharCode(0, 1);
	return createHmac('sha384', secret).update(info, 'latin1').digest().subarray(0, length);
}
