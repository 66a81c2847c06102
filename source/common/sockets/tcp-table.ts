/** Queries on the kernel's table of TCP sockets, which only Linux provides. See proc_net(5). */

import {type AddressInfo, type Socket, SocketAddress} from 'node:net';
import {endianness} from 'node:os';
import {overflowUserId, tcpTable} from '../platform.ts';

type TcpRow = {
	/** Addresses are in the kernel's notation; see `decodeAddress`. */
	readonly localAddress: string;
	readonly localPort: number;
	readonly remoteAddress: string;
	readonly remotePort: number;
	/** Whether this account created the socket, and it is still open. */
	readonly isOwn: boolean;
};

const rowPattern = /^ *\d+: (\w+):(\w{4}) (\w+):(\w{4}) \w\w \S+ \S+ \S+ +(\d+) +\S+ (\d+)/gm;

/**
 * Whether a TCP socket of this network namespace passes the test; false if the system does not tell this
 * account's from others'. Each family takes milliseconds to read, however few sockets it has.
 */
const hasSocket = (passes: (row: TcpRow) => boolean): boolean =>
	['IPv4', 'IPv6'].some(family => readTcpTable(family).some(passes));

function readTcpTable(family: string): readonly TcpRow[] {
	const ownId = String(process.geteuid?.());
	if (ownId === overflowUserId()) return [];
	return Array.from(
		tcpTable(family).matchAll(rowPattern),
		([, localAddress, localPort, remoteAddress, remotePort, uid, inode]) => ({
			localAddress: localAddress!,
			localPort: Number.parseInt(localPort!, 16),
			remoteAddress: remoteAddress!,
			remotePort: Number.parseInt(remotePort!, 16),
			// A closed socket has no inode, and may be listed as root's, whoever created it.
			isOwn: uid === ownId && inode !== '0',
		}),
	);
}

/**
 * Whether the other end of an accepted connection is an open socket of this account. The answer is false
 * once the other end has closed; ending only its side does no harm.
 */
export const isFromOwnAccount = ({localAddress, localPort, remoteAddress, remotePort}: Socket): boolean =>
	hasSocket(
		row =>
			row.isOwn &&
			row.localPort === remotePort &&
			row.remotePort === localPort &&
			// Ports are not enough, since another account can use the same one on another loopback address.
			isSameAddress(row.localAddress, remoteAddress) &&
			isSameAddress(row.remoteAddress, localAddress),
	);

/** Whether `isFromOwnAccount` works here, which is judged by a port on which this process listens. */
export const canTellAccounts = ({port}: Pick<AddressInfo, 'port'>): boolean =>
	hasSocket(({isOwn, localPort}) => isOwn && localPort === port);

/** One end of an IPv4 connection may be an IPv6 socket, which has the address in its mapped form. */
const isSameAddress = (listed: string, address = ''): boolean =>
	withoutMapping(decodeAddress(listed)) === withoutMapping(address);

const withoutMapping = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/, '');

/** Converts hexadecimal 32-bit words in the machine's byte order to an address as Node prints it. */
function decodeAddress(hex: string): string {
	const bytes = Buffer.from(hex, 'hex');
	if (endianness() === 'LE') bytes.swap32();
	if (bytes.length === 4) return bytes.join('.');
	const address = bytes.toString('hex').match(/.{4}/g)!.join(':');
	return new SocketAddress({address, family: 'ipv6'}).address;
}
