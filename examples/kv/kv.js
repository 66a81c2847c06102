// A replicated key-value store with an HTTP interface. See README.md in this directory.
import {createServer} from 'node:http';
import {text} from 'node:stream/consumers';
import {startNode} from 'paxos-chat/node';

// Arguments: the HTTP port and, on the first start, either `found` or the HTTP port of a node to join.
const [port, entry] = process.argv.slice(2);
/** Returns a node's replication address, whose port is its HTTP port plus 1000. */
const addressOf = httpPort => `127.0.0.1:${Number(httpPort) + 1000}`;

let entries = new Map();
/** The open watches. Each has a key, a response, the last value sent, and the slot at which it read the key. */
const watches = new Set();

const node = await startNode({
	directory: `data/${port}`,
	address: addressOf(port),
	...(entry === 'found' ? {found: true} : entry && {join: [addressOf(entry)]}),
	apply({key, value}) {
		if (value === null) return entries.delete(key);
		entries.set(key, value);
		return true;
	},
	snapshot: () => entries,
	restore(state) {
		entries = state;
	},
	onApplied({type, command, slot}) {
		for (const watch of watches) {
			if (slot <= watch.slot) continue;
			// A snapshot or an upgrade may have changed any key.
			if (type !== 'command') sendCurrentValue(watch);
			else if (command.key === watch.key) send(watch, command.value);
		}
	},
});

/** Sends a value as a line of JSON, and drops a client that has fallen a megabyte behind. */
function send(watch, value) {
	const {response} = watch;
	watch.value = value;
	if (response.writableLength > 1_000_000) response.destroy();
	else response.write(`${JSON.stringify(value)}\n`);
}

function sendCurrentValue(watch) {
	watch.slot = node.status().slot;
	const value = entries.get(watch.key) ?? null;
	if (value !== watch.value) send(watch, value);
}

function startWatch(key, response) {
	if (response.destroyed) return;
	const watch = {key, response};
	watches.add(watch);
	response.on('close', () => watches.delete(watch));
	sendCurrentValue(watch);
}

const server = createServer(async (request, response) => {
	const answer = (status, body = '') => {
		response.writeHead(status, {'content-length': Buffer.byteLength(body) + 1}).end(`${body}\n`);
	};
	try {
		const [path, query] = request.url.split('?');
		const key = decodeURIComponent(path.slice(1));
		if (key === '') answer(200, JSON.stringify(node.status(), null, 2));
		else if (request.method === 'PUT') {
			await node.submit({key, value: await text(request)});
			answer(200);
		} else if (request.method === 'DELETE') {
			answer((await node.submit({key, value: null})) ? 200 : 404);
		} else if (query === 'watch') {
			await node.read(() => startWatch(key, response));
		} else {
			const value = await node.read(() => entries.get(key));
			answer(value === undefined ? 404 : 200, value);
		}
	} catch (error) {
		answer(error instanceof URIError ? 400 : 500, error.message);
	}
});
server.listen(port, '127.0.0.1');
