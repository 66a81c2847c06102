import {spawn, spawnSync} from 'node:child_process';
import {readFileSync} from 'node:fs';
import {networkInterfaces} from 'node:os';
import {text} from 'node:stream/consumers';
import {describe, expect} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {IrcGateway} from '../../source/irc/irc-gateway.ts';
import {startCluster} from '../chat/server/test-cluster.ts';
import {isListening, TestDirectory, TestProcess, waitUntil} from '../cli/test-process.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {testWithTools} from '../support/tools.ts';
import {TestIrcClient} from './irc-client.ts';

const needsRoot =
	process.platform === 'linux' && process.getuid?.() === 0 ? undefined : 'it needs root on Linux';
const hasIpv6 = Object.values(networkInterfaces()).some(own => own?.some(({address}) => address === '::1'));
const testAsRoot = testWithTools(['socat'], needsRoot);
const testWithIpv6 = testWithTools(['socat'], needsRoot ?? (hasIpv6 ? undefined : 'it needs IPv6'));

const [owner, neighbour] = [{}, {uid: 65_534, gid: 65_534}];
const login = 'NICK bob\r\nUSER u 0 * :u\r\nQUIT\r\n';
const welcome = ' 001 bob ';
const refusal = /^:\S+ 464 .*\r\nERROR :a password is required\r\n$/;

async function startGateway(host = '127.0.0.1') {
	const cluster = await startCluster(0);
	const credentials = await cluster.operator();
	const logged: string[] = [];
	const gateway = closeAfterTest(
		new IrcGateway({cluster: cluster.config, credentials, nick: 'bob', log: line => logged.push(line)}),
	);
	return {port: await gateway.listen(host, 0), password: credentials.identity.word, logged};
}

/**
 * Sends lines from an account to an address in socat's notation, ends that side, and resolves with the
 * answer.
 */
function visit(account: object, address: string, lines = login): Promise<string> {
	const socat = spawn('socat', ['-t', '20', '-', address], account);
	onCleanup(() => void socat.kill());
	socat.stdin.end(lines);
	return text(socat.stdout);
}

describe('a gateway on loopback', () => {
	for (const [define, host, address] of [
		[testAsRoot, '127.0.0.1', 'tcp4:127.0.0.1'],
		[testWithIpv6, '::1', 'tcp6:[::1]'],
		[testWithIpv6, '127.0.0.1', 'tcp6:[::ffff:127.0.0.1]'],
	] as const)
		define(`asks only other accounts for a password, at ${address}`, async () => {
			const {port, password} = await startGateway(host);
			const target = `${address}:${port}`;
			expect(await visit(neighbour, target)).toMatch(refusal);
			expect(await visit(owner, target)).toContain(welcome);
			expect(await visit(neighbour, target, `PASS ${password}\r\n${login}`)).toContain(welcome);
		});

	testAsRoot("refuses another account's forwarder, whoever uses it", async () => {
		const {port} = await startGateway();
		const [front] = await freePorts(1);
		const addresses = [`tcp-listen:${front},bind=127.0.0.1,reuseaddr,fork`, `tcp:127.0.0.1:${port}`];
		const forwarder = spawn('socat', ['-t', '20', ...addresses], neighbour);
		onCleanup(() => void forwarder.kill());
		await waitUntil(() => isListening(front!), 'the forwarder');
		expect(await visit(owner, `tcp:127.0.0.1:${front}`)).toMatch(refusal);
	});

	for (const [when, options] of [
		['closed', ''],
		["closed, and had the port of the owner's client", ',bind=127.0.0.2:PORT'],
	] as const)
		testAsRoot(`refuses a connection that has already ${when}`, async () => {
			const {port, logged} = await startGateway();
			const {socket} = await new TestIrcClient(port).join('ann');
			const address = `tcp:127.0.0.1:${port}${options.replace('PORT', `${socket.localPort}`)}`;
			// The gateway shares this process, so it accepts the connection only after socat has exited.
			expect(spawnSync('socat', ['-u', '-', address], {...neighbour, input: login}).status).toBe(0);
			// Once its end is acknowledged (state 05, FIN-WAIT-2), the kernel lists a closed socket as root's.
			const lingering = `:${port.toString(16).toUpperCase().padStart(4, '0')} 05 `;
			spawnSync('sh', ['-c', `until grep -q '${lingering}' /proc/net/tcp; do :; done`], {timeout: 10_000});
			await waitUntil(() => logged.some(line => line.endsWith('a password is required')), 'the refusal');
		});
});

const hideTable = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /proc/$$/net && exec "$@"', 'sh'];
const canHideTable = () => spawnSync(hideTable[0]!, [...hideTable.slice(1), 'true']).status === 0;

testWithTools(['socat'], needsRoot ?? (canHideTable() ? undefined : 'it needs mount namespaces'))(
	"without the kernel's table, the gateway asks its own account for the password, and says where that is",
	async () => {
		const directory = await TestDirectory.create(0);
		await directory.start(['cluster']).untilListening();
		const gateway = new TestProcess(['irc', '--listen', '127.0.0.1:0'], {
			cwd: directory.path,
			prefix: hideTable,
		});
		onCleanup(async () => void (await gateway.stop('SIGKILL')));
		await gateway.waitForLog(/press Ctrl\+C/);
		const target = `tcp:127.0.0.1:${/, port (\d+),/.exec(gateway.stderr)![1]}`;
		expect(await visit(owner, target)).toMatch(refusal);
		const path = /with the line in (.+) as the password/.exec(gateway.stderr)![1]!;
		const password = readFileSync(path, 'utf8').trim();
		expect(await visit(owner, target, `PASS ${password}\r\n${login}`)).toContain(welcome);
	},
);

testWithTools(['socat', 'unshare'], needsRoot)(
	'a gateway asks for a password if its user id is the one under which all unmapped accounts are listed',
	async () => {
		const directory = await TestDirectory.create(0);
		const [port] = await freePorts(1);
		const gateway = new TestProcess(['irc', '--listen', `127.0.0.1:${port}`], {
			cwd: directory.path,
			prefix: ['unshare', '--user', '--map-user=65534', '--map-group=65534'],
		});
		onCleanup(() => gateway.stop('SIGKILL'));
		await gateway.waitForLog(/IRC clients connect/);
		expect(gateway.stderr).toContain('as the password');
		expect(await visit({uid: 1234, gid: 1234}, `tcp4:127.0.0.1:${port}`)).toMatch(refusal);
	},
);
