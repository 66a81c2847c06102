import dns, {type LookupAddress} from 'node:dns';
import {isIP} from 'node:net';
import {jest} from '@jest/globals';
import {onCleanup} from './cleanup.ts';

/** Replaces the system's resolver for one test. Returns the names that it has been asked for. */
export function replaceResolver(resolve: (host: string) => string[] | Promise<string[]>): readonly string[] {
	const asked: string[] = [];
	const resolver: {lookup(host: string, options: {all: true}): Promise<LookupAddress[]>} = dns.promises;
	const spy = jest.spyOn(resolver, 'lookup').mockImplementation(async host => {
		asked.push(host);
		return (await resolve(host)).map(address => ({address, family: isIP(address)}));
	});
	onCleanup(() => spy.mockRestore());
	return asked;
}

let names = 0;
/** Returns a host name for which no answer is remembered. */
export const newHostName = (): string => `host${names++}.invalid`;

export const failLookup = (code: string): Promise<never> =>
	Promise.reject(Object.assign(new Error(code), {code}));
