import {scenarioNames} from '../../source/demo/scenario-names.ts';
import type {Command} from './command.ts';
import {clientFlags, displayFlags} from './flags.ts';

const faultRequirements =
	'Requires DATA/secret, and replicas running with --faults (the default for `paxos-chat` and `cluster`).';

/** All commands, in the order of `--help`. `chat` is the default, so its name may be omitted. */
export const commands = {
	chat: {
		group: 'Chat',
		description: 'open the chat and the monitor (the default)',
		arguments: '',
		flags: [
			'leaveRunning',
			'replicas',
			'batch',
			'clients',
			'size',
			'history',
			'json',
			'readOnly',
			...clientFlags,
			'plain',
			...displayFlags,
		],
		needs: {clients: 'batch', size: 'batch', history: 'batch'},
		examples: [
			['paxos-chat --nick alice', 'open the chat, and start the replicas if none is running'],
			['paxos-chat --replicas 5 --data five', 'start a new chat on five local replicas (f = 2)'],
			["printf 'one\\ntwo\\n' | paxos-chat", 'send one message per line, and print the chat'],
			['paxos-chat --batch 10000 --clients 8 --json', 'send 10000 messages, then report speed and log hash'],
		],
		notes: [
			'Without a terminal, or with --plain, it runs in line mode: each input line is a message, and each new',
			'message is printed as `#POSITION nick: text`. With --json, input and output are JSON, for bots.',
			'Replicas started by this command stop when it exits, unless you leave them running (/quit asks); line',
			'mode first waits for the other clients to disconnect.',
		],
		run: async (_, flags) =>
			flags.batch === undefined
				? (await import('../commands/chat.ts')).chat(flags)
				: (await import('../commands/batch.ts')).batch(flags),
	},
	irc: {
		group: 'Chat',
		description: 'run a gateway for IRC clients',
		arguments: '',
		flags: ['listen', 'nick'],
		examples: [
			['paxos-chat irc', 'then connect an IRC client to 127.0.0.1 and join #main'],
			['paxos-chat irc --listen 0.0.0.0:6697', 'for a team, with TLS and a password per person'],
		],
		notes: ['Runs until Ctrl+C. Without a password, any user of this machine can chat in your name.'],
		run: async (_, flags) => (await import('../commands/irc.ts')).irc(flags),
	},
	web: {
		group: 'Chat',
		description: 'serve a read-only view for browsers',
		arguments: '',
		flags: ['listen', 'expires', ...clientFlags],
		examples: [
			['paxos-chat web', 'print a link for browsers on this machine'],
			['paxos-chat web --listen 0.0.0.0:8080', 'for viewers on the same network; also prints a QR code'],
		],
		notes: [
			'Runs until Ctrl+C. Private messages are never shown. For a closed chat it requires DATA/secret, or a',
			'read-only invitation accepted with `join`. Anyone with the link can read the chat.',
		],
		run: async (_, flags) => (await import('../commands/web.ts')).web(flags),
	},
	export: {
		group: 'Chat',
		description: 'print all messages of a room',
		arguments: '[ROOM]',
		flags: [...clientFlags],
		examples: [
			['paxos-chat export', 'export #main'],
			['paxos-chat export ops', 'export #ops'],
		],
		notes: ['Exits with 4 if no majority confirms that the output is complete.'],
		run: async (args, flags) => (await import('../commands/export.ts')).exportRoom(args, flags),
	},
	completion: {
		group: 'Chat',
		description: 'print a completion script for bash, zsh or fish',
		arguments: 'SHELL [WORD…]',
		flags: [],
		isStandalone: true,
		examples: [
			['source <(paxos-chat completion bash)', 'in ~/.bashrc; for zsh, in ~/.zshrc after compinit'],
			['paxos-chat completion fish | source', 'in ~/.config/fish/config.fish'],
		],
		notes: ['Given WORDs, prints the completions for the last one. The scripts use this internally.'],
		run: async (args): Promise<number> =>
			(await import('../commands/completion.ts')).completion(args, commands),
	},
	demo: {
		group: 'Demonstrate',
		description: "run the assignment's cases, and check the results",
		arguments: '[SCENARIO…]',
		flags: ['watch', 'record', 'json', ...displayFlags],
		isStandalone: true,
		needs: {record: 'watch'},
		examples: [
			['paxos-chat demo', 'the four cases and recovery, in under two minutes'],
			['paxos-chat demo --watch', 'the same in the TUI, explained step by step'],
			['paxos-chat demo kill-loop:20 failover', 'two scenarios, the first with 20 kills'],
		],
		notes: [
			'Each scenario runs on its own cluster. SCENARIO:N sets the number of repetitions. All scenarios:',
			`  ${scenarioNames.join(', ')}`,
		],
		run: async (args, flags) => (await import('../commands/demo.ts')).demo(args, flags),
	},
	monitor: {
		group: 'Demonstrate',
		description: "show each replica's view, leader and log hash",
		arguments: '',
		flags: ['once', 'json', 'readOnly', 'nick', 'via', 'plain', ...displayFlags],
		examples: [
			['paxos-chat monitor', 'live, in the TUI'],
			['paxos-chat monitor --once', 'print one report as a table'],
			['paxos-chat monitor --once --json', 'print one report as JSON, for scripts'],
		],
		notes: [
			'With --once, exits with 0 if the cluster is healthy, 1 if it is degraded, 3 if no replica is reachable,',
			'4 without a quorum, and 5 if the logs have diverged.',
		],
		run: async (_, flags) => (await import('../commands/monitor.ts')).monitor(flags),
	},
	playground: {
		group: 'Demonstrate',
		description: 'open a simulated cluster in the browser',
		arguments: '',
		flags: [],
		isStandalone: true,
		examples: [['paxos-chat playground', 'the real code on a simulated network, in one HTML file']],
		run: async () => (await import('../commands/playground.ts')).playground(),
	},
	record: {
		group: 'Demonstrate',
		description: 'record the cluster for playback in the playground',
		arguments: 'FILE',
		flags: ['via'],
		examples: [['paxos-chat record failover.jsonl', 'record until Ctrl+C, for a bug report or homework']],
		notes: ['FILE must not exist yet. The recording includes public messages, but no private ones.'],
		run: async (args, flags) => (await import('../commands/record.ts')).record(args, flags),
	},
	kill: {
		group: 'Inject faults',
		description: 'kill replicas with SIGKILL',
		arguments: 'ID…',
		flags: ['nick', 'timeout'],
		examples: [
			['paxos-chat kill 0', 'replica 0 stays down until `restart`'],
			['paxos-chat kill all', 'all replicas'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('../commands/faults.ts')).kill(args, flags),
	},
	restart: {
		group: 'Inject faults',
		description: 'restart replicas, killing any that are still running',
		arguments: 'ID…',
		flags: [],
		examples: [
			['paxos-chat restart 0 1', 'both recover from their storage'],
			['paxos-chat restart all', 'one at a time; `roll` also waits until each one votes again'],
		],
		notes: [
			'Restarted replicas stop together with the other replicas in DATA. If there are none, they run until',
			'`stop`.',
		],
		run: async (args, flags) => (await import('../commands/restart.ts')).restart(args, flags),
	},
	skip: {
		group: 'Inject faults',
		description: 'make the leader skip a slot',
		arguments: '[SLOT]',
		flags: ['nick', 'timeout'],
		examples: [
			['paxos-chat skip', 'skip the next free slot, and print its number'],
			['paxos-chat skip 12', 'skip slot 12, unless it was already proposed'],
		],
		notes: [faultRequirements, 'Nothing is skipped if the leader changes before the slot comes up.'],
		run: async (args, flags) => (await import('../commands/skip.ts')).skip(args, flags),
	},
	loss: {
		group: 'Inject faults',
		description: 'drop a fraction of the messages between replicas',
		arguments: 'P [ID…]',
		flags: ['nick', 'timeout'],
		examples: [
			['paxos-chat loss 10%', 'every replica drops a tenth of the messages it receives'],
			['paxos-chat loss 0.5 2', 'replica 2 drops half of them'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('../commands/faults.ts')).loss(args, flags),
	},
	isolate: {
		group: 'Inject faults',
		description: 'cut replicas off from their peers',
		arguments: 'ID…',
		flags: ['nick', 'timeout'],
		examples: [['paxos-chat isolate 1', 'clients and fault commands still reach the replica']],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('../commands/faults.ts')).isolate(args, flags),
	},
	heal: {
		group: 'Inject faults',
		description: 'clear isolation, message loss and skips',
		arguments: '[ID…]',
		flags: ['nick', 'timeout'],
		examples: [
			['paxos-chat heal', 'on all replicas'],
			['paxos-chat heal 1', 'on replica 1'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('../commands/faults.ts')).heal(args, flags),
	},
	secret: {
		group: 'Operate',
		description: 'create the secret for a multi-machine cluster',
		arguments: '',
		flags: ['metrics'],
		examples: [
			['paxos-chat secret', 'run once, then copy DATA/secret and cluster.json to the other machines'],
			['paxos-chat secret --secret-file secret', 'for containers; start all replicas, then run `found`'],
			['paxos-chat secret --metrics', 'print the token for a remote Prometheus'],
		],
		notes: [
			'Creates DATA/secret, writes a certificate into cluster.json, and bootstraps the cluster on this',
			'machine with replica 0, or the one given by --id. With --secret-file, bootstrap with `found` instead.',
		],
		run: async (_, flags) => (await import('../commands/secret.ts')).secret(flags),
	},
	found: {
		group: 'Operate',
		description: 'bootstrap a cluster of running, empty replicas',
		arguments: '',
		flags: ['timeout'],
		examples: [['paxos-chat found', 'run once, after the first start of replicas that use --secret-file']],
		notes: ['Requires the secret. Every replica must be reachable, and none may have a log yet.'],
		run: async (_, flags) => (await import('../commands/found.ts')).foundRunningCluster(flags),
	},
	cluster: {
		group: 'Operate',
		description: "run this machine's replicas",
		arguments: '[ID…]',
		flags: ['noFaults', 'replicas'],
		examples: [
			['paxos-chat cluster', 'run until Ctrl+C'],
			['paxos-chat cluster 1', 'on the machine of replica 1; the id is only needed the first time'],
			['paxos-chat cluster --no-faults', 'the same, but refuse kill, skip, loss and isolate'],
		],
		notes: ['If some of them are already running, it starts the others and exits.'],
		run: async (args, flags) => (await import('../commands/cluster.ts')).cluster(args, flags),
	},
	replica: {
		group: 'Operate',
		description: 'run one replica in the foreground',
		arguments: '[ID]',
		flags: ['skip', 'loss', 'faults'],
		examples: [
			['paxos-chat replica 0', 'run replica 0 from cluster.json'],
			['paxos-chat replica 0 --skip 12', 'leave slot 12 empty and continue with slot 13'],
		],
		notes: [
			'The first slots found the cluster, and cannot be skipped: slot 1 on one machine, and up to slot f+2 on several.',
		],
		run: async (args, flags) => (await import('../commands/replica.ts')).replica(args, flags),
	},
	stop: {
		group: 'Operate',
		description: 'stop the replicas running from DATA',
		arguments: '',
		flags: [],
		examples: [['paxos-chat stop', 'for example after `paxos-chat --leave-running`']],
		run: async (_, flags) => (await import('../commands/stop.ts')).stop(flags),
	},
	roll: {
		group: 'Operate',
		description: "restart this machine's replicas one at a time",
		arguments: '',
		flags: ['timeout'],
		examples: [['paxos-chat roll', 'after an upgrade; the chat stays up, and the leader restarts last']],
		run: async (_, flags) => (await import('../commands/roll.ts')).roll(flags),
	},
	add: {
		group: 'Operate',
		description: 'add replicas to a running cluster',
		arguments: 'HOST:PORT…',
		flags: ['force', ...clientFlags],
		examples: [
			['paxos-chat add dog.example.org:7100 eel.example.org:7100', 'grow from three replicas to five'],
		],
		notes: [
			'Requires DATA/secret. Prints instructions for the new machines, and waits until the new replicas vote.',
		],
		run: async (args, flags) => (await import('../commands/machines.ts')).add(args, flags),
	},
	remove: {
		group: 'Operate',
		description: 'remove replicas from a running cluster',
		arguments: 'ID…',
		flags: [...clientFlags],
		examples: [['paxos-chat remove 3 4', 'shrink from five replicas to three']],
		notes: ['Requires DATA/secret. Reports when the machines can be shut down.'],
		run: async (args, flags) => (await import('../commands/machines.ts')).remove(args, flags),
	},
	replace: {
		group: 'Operate',
		description: 'give replicas a new machine or new storage',
		arguments: 'ID[=HOST:PORT]…',
		flags: ['force', ...clientFlags],
		examples: [
			['paxos-chat replace 2=dog.example.org:7100', 'move replica 2 to another machine, where it becomes r3'],
			[
				'paxos-chat replace 2',
				'replica 2 has lost its storage: move the old files aside, and wait until it votes again',
			],
			['paxos-chat replace 3 4', 'replace two lost replicas of five at once'],
		],
		notes: [
			'Requires DATA/secret, and a majority of replicas with intact storage. To replace storage, run it on',
			'the machine of the replica.',
			'The old directory is kept next to the new one. A replica started from it cannot vote.',
		],
		run: async (args, flags) =>
			args.some(arg => arg.includes('='))
				? (await import('../commands/machines.ts')).move(args, flags)
				: (await import('../commands/replace.ts')).replace(args, flags),
	},
	cancel: {
		group: 'Operate',
		description: 'cancel an unfinished add or replace',
		arguments: '',
		flags: [...clientFlags],
		examples: [['paxos-chat cancel', 'for example after a typo in an address']],
		notes: ['Requires DATA/secret. Drops new replicas that do not vote yet, and keeps those being replaced.'],
		run: async (_, flags) => (await import('../commands/machines.ts')).cancel(flags),
	},
	verify: {
		group: 'Operate',
		description: 'check the journals and chat logs in DATA',
		arguments: '',
		flags: ['json'],
		examples: [['paxos-chat verify --data data', 'exits with 1 if a file is damaged, 5 if the logs diverge']],
		run: async (_, flags) => (await import('../commands/verify.ts')).verify(flags),
	},
	backup: {
		group: 'Operate',
		description: 'copy the chat, even while it is running',
		arguments: 'DIRECTORY',
		flags: [],
		examples: [
			['paxos-chat backup monday', '`paxos-chat restore monday --data new` starts a cluster from the copy'],
		],
		notes: [
			'DIRECTORY must be empty or not exist. The copy includes the members. Exits with 4 if no majority confirms',
			'that it is complete.',
		],
		run: async (args, flags) => (await import('../commands/backup.ts')).backup(args, flags),
	},
	restore: {
		group: 'Operate',
		description: 'create a new cluster from a backup',
		arguments: 'SOURCE',
		flags: ['last', 'asConfigured'],
		examples: [
			['paxos-chat restore monday', 'from a backup, or from the DATA of another cluster'],
			['paxos-chat restore data.old --last 1000', 'keep only the latest 1000 messages'],
			[
				'paxos-chat restore chat.log --data new',
				'from a single file, without the messages that only a journal has',
			],
		],
		notes: [
			'DATA must be empty or not exist; SOURCE is never modified. Reports any missing data, and exits with 6',
			'if SOURCE is damaged. In a multi-machine cluster, run it on one machine; the others fetch the log.',
		],
		run: async (args, flags) => (await import('../commands/restore.ts')).restore(args, flags),
	},
	invite: {
		group: 'Members',
		description: 'print an invitation to the chat',
		arguments: 'NAME',
		flags: ['expires', 'gateway', 'readOnly', 'recover', ...clientFlags],
		examples: [
			['paxos-chat invite bob', 'send the printed line to bob, who runs `paxos-chat join`'],
			[
				'paxos-chat invite guests --read-only --expires 30',
				'anyone with the invitation can read the chat for 30 days',
			],
			['paxos-chat invite team-irc --gateway', "for the machine that runs a team's `paxos-chat irc`"],
			['paxos-chat invite bob --recover', 'bob has lost his only laptop, and returns on a new one'],
		],
		notes: [
			'Requires DATA/secret. NAME is reserved as the nick of the person who joins. An invitation',
			'can be used only once, unless it is read-only.',
		],
		run: async (args, flags) => (await import('../commands/invite.ts')).invite(args, flags),
	},
	join: {
		group: 'Members',
		description: 'accept an invitation',
		arguments: '',
		flags: ['via', 'timeout'],
		examples: [
			['paxos-chat join', 'paste the invitation; `paxos-chat` then opens this chat from any directory'],
			['cat invitation.txt | paxos-chat join', 'read the invitation from a file'],
		],
		notes: ['A directory with its own cluster.json keeps using that cluster.'],
		run: async (args, flags) => (await import('../commands/join.ts')).join(args, flags),
	},
	link: {
		group: 'Members',
		description: 'print an invitation for your own next device',
		arguments: '',
		flags: [...clientFlags],
		examples: [['paxos-chat link', 'then run `paxos-chat join` on the other device, and paste the line']],
		notes: [
			'The invitation works once, and for an hour. Your nick, rooms, private messages and read positions',
			'follow you to the new device. You can have 8 devices.',
		],
		run: async (args, flags) => (await import('../commands/devices.ts')).link(args, flags),
	},
	devices: {
		group: 'Members',
		description: 'list your devices',
		arguments: '',
		flags: [...clientFlags],
		examples: [['paxos-chat devices', 'show the id and the name of each device']],
		run: async (args, flags) => (await import('../commands/devices.ts')).devices(args, flags),
	},
	unlink: {
		group: 'Members',
		description: 'remove one of your devices',
		arguments: 'DEVICE',
		flags: [...clientFlags],
		examples: [['paxos-chat unlink 3fa2c1d0', 'that device can no longer act as you']],
		notes: [
			'DEVICE is an id or a name from `paxos-chat devices`. The device keeps what it has already saved. Your',
			'last device cannot be removed.',
		],
		run: async (args, flags) => (await import('../commands/devices.ts')).unlink(args, flags),
	},
	members: {
		group: 'Members',
		description: 'list members, their devices and open invitations',
		arguments: '',
		flags: ['json', 'timeout'],
		examples: [
			['paxos-chat members', 'see who has joined, and who still can'],
			['paxos-chat members --json', 'the same as JSON, for scripts'],
		],
		notes: ['Requires DATA/secret. Exits with 4 if no majority confirms that the list is up to date.'],
		run: async (_, flags) => (await import('../commands/members.ts')).showMembers(flags),
	},
	revoke: {
		group: 'Members',
		description: 'remove a member, and cancel their invitations',
		arguments: 'NAME',
		flags: ['via', 'timeout'],
		examples: [['paxos-chat revoke bob', 'bob can no longer read or write, and the name is retired']],
		notes: ['Requires DATA/secret.'],
		run: async (args, flags) => (await import('../commands/invite.ts')).revoke(args, flags),
	},
	redact: {
		group: 'Members',
		description: "erase a message's text from all logs",
		arguments: 'POSITION',
		flags: [...clientFlags],
		examples: [['paxos-chat redact 123', 'erase the message shown as #123']],
		notes: [
			'Requires DATA/secret. Connected clients drop the text too. Backups and personal copies keep it, so',
			'change a leaked password anyway.',
		],
		run: async (args, flags) => (await import('../commands/redact.ts')).redact(args, flags),
	},
} as const satisfies Record<string, Command>;

export type CommandName = keyof typeof commands;
