import {BlockList, isIP, isIPv6} from 'node:net';

/** Whether packets to this host name or address never leave the machine. */
export const isLoopback = (host: string): boolean =>
	host === 'localhost' || loopbackAddresses().check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');

function loopbackAddresses(): BlockList {
	const loopback = new BlockList();
	loopback.addSubnet('127.0.0.0', 8, 'ipv4');
	loopback.addAddress('::1', 'ipv6');
	return loopback;
}

/**
 * The networks of an address from the largest to the smallest: an IPv4 address alone, and for IPv6 those that one customer
 * may have, /48, /56 and /64. The address of a connection is undefined if the other end has reset it before it was read, whatever
 * the types of the libraries say.
 */
export function networksOf(address = ''): readonly string[] {
	const isMapped = address.startsWith('::ffff:') && address.includes('.');
	if (isMapped || !isIPv6(address)) return [address.replace('::ffff:', '')];
	const [before = '', after] = address.split('::');
	const start = before === '' ? [] : before.split(':');
	const end = after === undefined || after === '' ? [] : after.split(':');
	const zeros = after === undefined ? 0 : 8 - start.length - end.length;
	const groups = [...start, ...Array<string>(zeros).fill('0'), ...end];
	const [customer, subnet] = [groups.slice(0, 3).join(':'), Number.parseInt(groups[3]!, 16)];
	const nameOf = (bits: number, part: number) => `${customer}:${part.toString(16)}::/${bits}`;
	return [`${customer}::/48`, nameOf(56, subnet & 0xff_00), nameOf(64, subnet)];
}

/** The largest of them, by which the log names who was refused. */
export const networkOf = (address: string): string => networksOf(address)[0]!;
