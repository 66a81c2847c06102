import {exitCodes} from '../source/common/exit-codes.ts';
import {restartWithHeapFlags} from '../source/program/installation.ts';
import {commands} from './arguments/command-table.ts';
import {helpOf, mainHelp} from './arguments/help.ts';
import {parseArguments} from './arguments/parse-arguments.ts';
import {flushLog, handleClosedOutput, logError, printLine, printLines} from './output.ts';
import {listenForSignals, shutdownSignal} from './shutdown.ts';

async function run(argv: readonly string[]): Promise<number> {
	const command = parseArguments(argv);
	// meow sets the process title to the package name. Add the arguments, so that `ps` identifies each replica.
	process.title = ['paxos-chat', ...argv].join(' ');
	switch (command.type) {
		case 'help':
			printLines((command.command === null ? mainHelp() : helpOf(command.command)).trimEnd().split('\n'));
			return exitCodes.success;
		case 'version':
			printLine(command.version);
			return exitCodes.success;
		case 'run':
			if ('limitsHeap' in commands[command.name]) restartWithHeapFlags();
			return (await commands[command.name].run(command.args, command.flags)) ?? exitCodes.success;
	}
}

/**
 * How long an exiting service waits for a stalled reader of its log. The reason for a failure is worth more.
 */
const flushTimeoutMs = {afterStop: 100, afterFailure: 5000};

/** The only function that exits the process. A nonzero exit code from a shutdown signal overrides `code`. */
function exit(code: number): void {
	flushLog(code === 0 || shutdownSignal.aborted ? flushTimeoutMs.afterStop : flushTimeoutMs.afterFailure);
	process.exit((shutdownSignal.aborted && (shutdownSignal.reason as number)) || code || process.exitCode);
}

// socket.io uses `ws`, but also reads this global, which would load all of Node's `fetch` at every start.
Reflect.deleteProperty(globalThis, 'WebSocket');

const exitWithError = (error: unknown) => exit(logError(error));
process.on('uncaughtException', exitWithError);
process.on('unhandledRejection', exitWithError);
handleClosedOutput(exit);
listenForSignals(exit);
// Flush standard output before exiting, so that an error such as a full disk is still reported.
run(process.argv.slice(2)).then(
	code => process.stdout.write('', () => setImmediate(exit, code)),
	exitWithError,
);
