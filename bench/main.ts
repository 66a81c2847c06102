import {constants, setPriority} from 'node:os';

/** The entry point of `npm run bench -- [NAME] [ARGUMENT…]`. README.md in this folder describes each benchmark. */
const benchmarks = ['throughput', 'screen', 'irc', 'strangers', 'crowd', 'long-chat', 'wide-area'];

const first = process.argv[2];
// The name is removed, so that each benchmark sees only its own arguments.
const [name = 'throughput'] = first === undefined || first.startsWith('-') ? [] : process.argv.splice(2, 1);
if (!benchmarks.includes(name)) {
	process.stderr.write(`unknown benchmark "${name}": choose one of ${benchmarks.join(', ')}\n`);
	process.exit(2);
}

// The simulated attack saturates every core, so it runs at the lowest priority.
if (name === 'strangers') setPriority(constants.priority.PRIORITY_LOW);
await import(`./${name}.ts`);
