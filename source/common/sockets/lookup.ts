import dns, {type LookupAddress} from 'node:dns';
import {setTimeout as sleep} from 'node:timers/promises';
import {codeOf} from '../system-errors.ts';

type Addresses = readonly LookupAddress[];

/** How long to wait for a new answer before using the previous one. */
const refreshWaitMs = 100;
/** An answer is reused for this many times as long as it took, so a fast resolver is asked every time. */
const reuseFactor = 3;

const pending = new Map<string, Promise<Addresses>>();
const answers = new Map<string, {readonly addresses: Addresses; readonly expiresAtMs: number}>();

/**
 * Resolves a host name with the system's resolver, or with its previous answer while the resolver is slow or
 * unreachable. Rejects like `dns.lookup`.
 *
 * A lookup cannot be canceled, so it outlives the connection attempt that started it, and later attempts
 * share it. libuv runs lookups on at most half of its threads, which leaves the others to the journal.
 */
export async function lookUp(host: string): Promise<Addresses> {
	const previous = answers.get(host);
	if (previous && performance.now() < previous.expiresAtMs) return previous.addresses;
	const answer = pending.get(host) ?? askResolver(host).finally(() => pending.delete(host));
	pending.set(host, answer);
	return previous ? Promise.race([answer, sleep(refreshWaitMs, previous.addresses, {ref: false})]) : answer;
}

async function askResolver(host: string): Promise<Addresses> {
	const startedAtMs = performance.now();
	try {
		// Skip address families that this machine lacks. Loopback does not count as having one.
		const hints = host === 'localhost' ? 0 : dns.ADDRCONFIG;
		const addresses = await dns.promises.lookup(host, {all: true, hints});
		const nowMs = performance.now();
		answers.set(host, {addresses, expiresAtMs: nowMs + reuseFactor * (nowMs - startedAtMs)});
		return addresses;
	} catch (error) {
		const previous = answers.get(host);
		if (previous && codeOf(error) === 'EAI_AGAIN') return previous.addresses;
		answers.delete(host);
		throw error;
	}
}
