import {BlockList, isIP, isIPv6} from 'node:net';

/** Returns whether a host name or address refers to the loopback interface. */
export const isLoopback = (host: string): boolean =>
	host === 'localhost' || loopbackAddresses().check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');

function loopbackAddresses(): BlockList {
	const loopback = new BlockList();
	loopback.addSubnet('127.0.0.0', 8, 'ipv4');
	loopback.addAddress('::1', 'ipv6');
	return loopback;
}

/**
 * Returns the networks that contain an address, largest first: the address itself for IPv4, and for IPv6 the
 * /48, /56 and /64 prefixes that are commonly assigned to one customer. `address` may be undefined despite
 * what library types say, because a socket that was reset early has none.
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

/** Returns the largest network that contains an address, which identifies a client in the access log. */
export const networkOf = (address?: string): string => networksOf(address)[0]!;
