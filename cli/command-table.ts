import {scenarioNames} from '../source/demo/scenario-names.ts';
import type {Command} from './command.ts';

const faultRequirements =
	'Needs DATA/secret, and replicas that run with --faults. The plain command and `cluster` start them like that.';

/** All commands. `chat` is the default: its name may be left out. */
export const commands = {
	chat: {
		description: 'chat and monitor; starts replicas if none answers; line mode without a terminal',
		arguments: '',
		flags: ['leaveRunning', 'replicas', 'batch', 'clients', 'size', 'history', 'json', 'readOnly'],
		needs: {clients: 'batch', size: 'batch', history: 'batch'},
		examples: [
			['paxos-chat --nick alice', 'chat; starts the replicas of cluster.json if none answers'],
			['paxos-chat --replicas 5 --data five', 'a new chat on this machine, in which two replicas may fail'],
			["printf 'one\\ntwo\\n' | paxos-chat", 'send one message per line, print the chat'],
			['paxos-chat --batch 10000 --clients 8 --json', 'send 10000 messages and report the throughput'],
		],
		notes: [
			'On exit it stops the replicas that it has started, or leaves them running: /quit asks. Line mode waits until no',
			'other client is connected.',
			'Line mode reads one message per line, and prints each new message as `#POSITION nick: text`. With --json, both are',
			'JSON, for bots.',
		],
		run: async (_, flags) =>
			flags.batch === undefined
				? (await import('./commands/chat.ts')).chat(flags)
				: (await import('./commands/batch.ts')).batch(flags),
	},
	monitor: {
		description: 'show the state of all replicas, live',
		arguments: '',
		flags: ['once', 'json', 'readOnly'],
		examples: [
			['paxos-chat monitor', 'full screen'],
			['paxos-chat monitor --once', 'one report, as a table'],
			[
				'paxos-chat monitor --once --json',
				'one report, for scripts: exit 5 if replicas diverge, 3 if none answers',
			],
		],
		run: async (_, flags) => (await import('./commands/monitor.ts')).monitor(flags),
	},
	irc: {
		description: 'let IRC clients take part in the chat',
		arguments: '',
		flags: ['listen'],
		examples: [
			['paxos-chat irc', 'then, in WeeChat, irssi or another client: server 127.0.0.1, channel #main'],
			['paxos-chat irc --listen 0.0.0.0:6697', 'for a team: with TLS, and a password for everybody'],
		],
		notes: ['Runs until Ctrl+C. Without a password, everybody on this machine can use it, in your name.'],
		run: async (_, flags) => (await import('./commands/irc.ts')).irc(flags),
	},
	web: {
		description: 'show the chat and the replicas in browsers, which can only watch',
		arguments: '',
		flags: ['listen', 'expires', 'readOnly'],
		examples: [
			['paxos-chat web', 'prints the address, for browsers on this machine'],
			['paxos-chat web --listen 0.0.0.0:8080', 'for a class in the same network: also prints a QR code'],
		],
		notes: [
			'Runs until Ctrl+C. Nobody sees private messages. The link to a closed chat needs DATA/secret, or an invitation for',
			'reading that was used with `join`; whoever has the link can read the chat.',
		],
		run: async (_, flags) => (await import('./commands/web.ts')).web(flags),
	},
	record: {
		description: 'write what the screens show to a file, which the playground plays, forwards and back',
		arguments: 'FILE',
		flags: ['readOnly'],
		examples: [['paxos-chat record failover.jsonl', 'until Ctrl+C; for a report of a bug, or for homework']],
		notes: [
			'FILE must not exist yet. It has the chat from then on, and some messages from before, but no private ones.',
		],
		run: async (args, flags) => (await import('./commands/record.ts')).record(args, flags),
	},
	cluster: {
		description: 'run all replicas of cluster.json that belong to this machine, or only these',
		arguments: '[ID…]',
		flags: ['noFaults', 'replicas'],
		examples: [
			['paxos-chat cluster', 'until Ctrl+C'],
			['paxos-chat cluster --no-faults', 'the same, without kill, skip, loss and isolate'],
		],
		notes: ['If some of them run already, it starts the others beside them, and ends.'],
		run: async (args, flags) => (await import('./commands/cluster.ts')).cluster(args, flags),
	},
	replica: {
		description: 'run one replica in the foreground',
		arguments: 'ID',
		flags: ['skip', 'loss', 'faults', 'trace'],
		examples: [
			['paxos-chat replica 0', 'replica 0 of cluster.json'],
			['paxos-chat replica 0 --skip 12', 'leaves slot 12 empty and continues with slot 13'],
			['paxos-chat replica 0 --trace r0.trace', 'records every input of its core, for `replay`'],
		],
		notes: ['A trace contains the messages in plain text. It grows by some hundred bytes per message.'],
		run: async (args, flags) => (await import('./commands/replica.ts')).replica(args, flags),
	},
	kill: {
		description: 'kill replicas (SIGKILL)',
		arguments: 'ID…',
		flags: [],
		examples: [
			['paxos-chat kill 0', 'ends replica 0 at once; it stays down until `restart`'],
			['paxos-chat kill all', 'all replicas'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('./commands/faults.ts')).kill(args, flags),
	},
	restart: {
		description: 'restart replicas; those that are running are killed first',
		arguments: 'ID…',
		flags: [],
		examples: [
			['paxos-chat restart 0 1', 'both recover from their storage'],
			['paxos-chat restart all', 'one after the other; `roll` also waits until each votes again'],
		],
		notes: ['They stop with the others of DATA, whoever has started those; alone they run until `stop`.'],
		run: async (args, flags) => (await import('./commands/restart.ts')).restart(args, flags),
	},
	roll: {
		description: 'restart the replicas of this machine one after the other, while people chat',
		arguments: '',
		flags: [],
		examples: [
			['paxos-chat roll', 'after an update; the leader comes last, and each votes again before the next'],
		],
		run: async (_, flags) => (await import('./commands/roll.ts')).roll(flags),
	},
	stop: {
		description: 'stop the replicas that run from DATA, in the background or in another window',
		arguments: '',
		flags: [],
		examples: [['paxos-chat stop', 'after `paxos-chat --leave-running`']],
		run: async (_, flags) => (await import('./commands/stop.ts')).stop(flags),
	},
	add: {
		description: 'add machines to the cluster, while people chat',
		arguments: 'HOST:PORT…',
		flags: [],
		examples: [['paxos-chat add dog.example.org:7100 eel.example.org:7100', 'from three replicas to five']],
		notes: ['Needs DATA/secret. Says what to do on the new machines, and waits until their replicas vote.'],
		run: async (args, flags) => (await import('./commands/machines.ts')).add(args, flags),
	},
	remove: {
		description: 'remove replicas from the cluster, while people chat',
		arguments: 'ID…',
		flags: [],
		examples: [['paxos-chat remove 3 4', 'from five replicas to three; says when they may be switched off']],
		run: async (args, flags) => (await import('./commands/machines.ts')).remove(args, flags),
	},
	replace: {
		description: 'let other machines, or new storage, take the place of replicas, while people chat',
		arguments: 'ID[=HOST:PORT]…',
		flags: [],
		examples: [
			['paxos-chat replace 2=dog.example.org:7100', 'another machine, which becomes r3'],
			[
				'paxos-chat replace 2',
				'the storage of replica 2 is lost: moves old files aside, and waits until it votes again',
			],
			['paxos-chat replace 3 4', 'two lost replicas of five at once'],
		],
		notes: [
			'Needs DATA/secret, and a majority of replicas that still have their storage. Run it on the machine of the replica.',
			'The old directory is kept beside the new one. If a replica starts with it again, it has no vote.',
		],
		run: async (args, flags) =>
			args.some(arg => arg.includes('='))
				? (await import('./commands/machines.ts')).move(args, flags)
				: (await import('./commands/replace.ts')).replace(args, flags),
	},
	skip: {
		description: 'make the leader skip a slot',
		arguments: '[SLOT]',
		flags: [],
		examples: [
			['paxos-chat skip', 'the next free slot; prints its number'],
			['paxos-chat skip 12', 'slot 12, if it is not proposed yet'],
		],
		notes: [faultRequirements, 'If another replica leads when the slot comes up, nothing is skipped.'],
		run: async (args, flags) => (await import('./commands/skip.ts')).skip(args, flags),
	},
	loss: {
		description: 'drop a share of the messages between replicas',
		arguments: 'P [ID…]',
		flags: [],
		examples: [
			['paxos-chat loss 10%', 'every replica drops a tenth of the messages from its peers'],
			['paxos-chat loss 0.5 2', 'replica 2 drops half of them'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('./commands/faults.ts')).loss(args, flags),
	},
	isolate: {
		description: 'isolate replicas from their peers',
		arguments: 'ID…',
		flags: [],
		examples: [['paxos-chat isolate 1', 'clients and fault commands still reach it']],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('./commands/faults.ts')).isolate(args, flags),
	},
	heal: {
		description: 'end isolation, loss and skips',
		arguments: '[ID…]',
		flags: [],
		examples: [
			['paxos-chat heal', 'on all replicas'],
			['paxos-chat heal 1', 'on replica 1'],
		],
		notes: [faultRequirements],
		run: async (args, flags) => (await import('./commands/faults.ts')).heal(args, flags),
	},
	demo: {
		description: 'show the five cases of the assignment, or other scenarios: PASS or FAIL, and what was seen',
		arguments: '[SCENARIO…]',
		flags: ['watch', 'record', 'json'],
		needs: {record: 'watch'},
		examples: [
			['paxos-chat demo', 'the five cases, in less than two minutes'],
			['paxos-chat demo --watch', 'the same on the full screen, explained step by step'],
			['paxos-chat demo kill-loop:20 failover', 'two scenarios, the first with 20 kills'],
		],
		notes: [
			'Each scenario runs on a cluster of its own. A number after a colon sets the repetitions. All scenarios:',
			`  ${scenarioNames.join(', ')}`,
		],
		run: async (args, flags) => (await import('./commands/demo.ts')).demo(args, flags),
	},
	playground: {
		description:
			'open Paxos in the browser: the real program on a simulated network, to slow down, stop and break',
		arguments: '',
		flags: [],
		examples: [['paxos-chat playground', 'one file without a server, which works on any machine']],
		run: async () => (await import('./commands/playground.ts')).playground(),
	},
	verify: {
		description: 'check journals, snapshots and chat logs in DATA',
		arguments: '',
		flags: ['json', 'readOnly'],
		examples: [['paxos-chat verify --data data', 'exit 1 if something is damaged, 5 if logs diverge']],
		run: async (_, flags) => (await import('./commands/verify.ts')).verify(flags),
	},
	backup: {
		description: 'copy the chat of running or stopped replicas, for `restore`',
		arguments: 'DIRECTORY',
		flags: ['readOnly'],
		examples: [
			['paxos-chat backup monday', 'then `paxos-chat restore monday --data new` begins a cluster with it'],
		],
		notes: ['Copies the whole chat, with its members, or fails. DIRECTORY must not exist yet.'],
		run: async (args, flags) => (await import('./commands/backup.ts')).backup(args, flags),
	},
	restore: {
		description: 'begin a new cluster with the chat of a backup or of an earlier version',
		arguments: 'SOURCE',
		flags: ['last'],
		examples: [
			['paxos-chat restore monday', 'from a backup, or from DATA of an earlier version'],
			['paxos-chat restore data.old --last 1000', 'without the older messages'],
			['paxos-chat restore chat.log --data new', 'from a single file: messages, rooms and topics only'],
		],
		notes: [
			'DATA must not exist yet. SOURCE is not changed. Says what is missing: exit 6 if that is so by damage.',
		],
		run: async (args, flags) => (await import('./commands/restore.ts')).restore(args, flags),
	},
	export: {
		description: 'print everything that was said in a room, for people to read',
		arguments: '[ROOM]',
		flags: ['readOnly'],
		examples: [
			['paxos-chat export', 'the room #main'],
			['paxos-chat export ops', 'the room #ops'],
		],
		run: async (args, flags) => (await import('./commands/export.ts')).exportRoom(args, flags),
	},
	replay: {
		description: 'repeat the inputs of a trace on the core, and compare every output',
		arguments: 'FILE',
		flags: ['json'],
		examples: [
			['paxos-chat replay r0.trace', 'recorded by `paxos-chat replica 0 --trace r0.trace`'],
			['paxos-chat replay r0.trace --json', 'exit 1 and the line of the first different output'],
		],
		run: async (args, flags) => (await import('./commands/replay.ts')).replay(args, flags),
	},
	completion: {
		description: 'print the completion script of a shell: bash, zsh or fish',
		arguments: 'SHELL [WORD…]',
		flags: [],
		examples: [
			['source <(paxos-chat completion bash)', 'in ~/.bashrc; for zsh in ~/.zshrc, after compinit'],
			['paxos-chat completion fish | source', 'in ~/.config/fish/config.fish'],
		],
		notes: ['With words, it prints the candidates for the last one. This is what the scripts call.'],
		run: async (args): Promise<number> =>
			(await import('./commands/completion.ts')).completion(args, commands),
	},
	secret: {
		description:
			'found a cluster of several machines: create DATA/secret, and the certificate in cluster.json',
		arguments: '',
		flags: ['metrics'],
		examples: [
			['paxos-chat secret', 'on one machine; then copy DATA/secret and cluster.json to the others'],
			['paxos-chat secret --metrics', 'the token for a Prometheus on another machine'],
		],
		run: async (_, flags) => (await import('./commands/secret.ts')).secret(flags),
	},
	invite: {
		description: 'print an invitation, which lets somebody join the chat from another machine',
		arguments: 'NAME',
		flags: ['expires', 'gateway', 'readOnly'],
		examples: [
			['paxos-chat invite bob', 'send the line that it prints to bob, who types `paxos-chat join`'],
			['paxos-chat invite guests --read-only --expires 30', 'whoever has the line can read for 30 days'],
			['paxos-chat invite team-irc --gateway', 'for the machine on which `paxos-chat irc` runs for a team'],
		],
		notes: [
			'Needs DATA/secret. NAME is the nick that is proposed to whoever joins, and what `revoke` takes. The first who uses',
			'the invitation becomes a member. Others cannot use it then, unless it is for reading.',
		],
		run: async (args, flags) => (await import('./commands/invite.ts')).invite(args, flags),
	},
	join: {
		description: 'use an invitation: asks for it, or reads it from standard input',
		arguments: '',
		flags: [],
		examples: [
			['paxos-chat join', 'paste the invitation; then `paxos-chat` is this chat, in every folder'],
			['cat invitation.txt | paxos-chat join', 'the same from a file'],
		],
		notes: ['A folder with a cluster.json of its own stays with that one.'],
		run: async (args, flags) => (await import('./commands/join.ts')).join(args, flags),
	},
	revoke: {
		description: 'end the membership of whoever has this name, and the invitations for it',
		arguments: 'NAME',
		flags: [],
		examples: [['paxos-chat revoke bob', 'bob can neither read nor write, and the name is free']],
		notes: ['Needs DATA/secret.'],
		run: async (args, flags) => (await import('./commands/invite.ts')).revoke(args, flags),
	},
	redact: {
		description: 'remove the text of a message from all logs, such as a password',
		arguments: 'POSITION',
		flags: [],
		examples: [['paxos-chat redact 123', 'the message that the chat shows as #123']],
		notes: [
			'Needs DATA/secret. Everybody who is connected loses the text, too. Backups and copies of people keep it: change a',
			'password in any case.',
		],
		run: async (args, flags) => (await import('./commands/redact.ts')).redact(args, flags),
	},
} as const satisfies Record<string, Command>;

export type CommandName = keyof typeof commands;
