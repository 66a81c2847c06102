/**
 * Reserves stdout for the TUI. Any other output to stdout or stderr (Node warnings, `DEBUG`, a library's
 * `console.log`) goes to stderr if that is a file or a pipe, and is dropped otherwise.
 */
export class TerminalOutput {
	/** The real stdout, for use by the TUI only. */
	readonly stream: NodeJS.WriteStream;
	/** Restores normal writing to stdout and stderr. */
	readonly release: () => void;

	constructor() {
		const {stdout, stderr} = process;
		const writeToStdout = stdout.write;
		const writeToStderr = stderr.write;
		const write = writeToStdout.bind(stdout);
		this.stream = withProperties(stdout, () => ({write, ...terminalSize()}));
		stdout.write = stderr.isTTY ? drop : (writeToStderr.bind(stderr) as typeof stdout.write);
		if (stderr.isTTY) stderr.write = drop;
		this.release = () => {
			stdout.write = writeToStdout;
			stderr.write = writeToStderr;
		};
	}

	write(data: string): void {
		this.stream.write(data);
	}
}

function drop(_data: unknown, encoding?: unknown, done?: unknown): boolean {
	const callback = typeof encoding === 'function' ? encoding : done;
	if (typeof callback === 'function') process.nextTick(callback);
	return true;
}

/**
 * Returns the size of the window. Serial lines and some containers report 0x0, for which 80x24 is assumed.
 */
export const terminalSize = (): {readonly columns: number; readonly rows: number} => ({
	columns: process.stdout.columns || 80,
	rows: process.stdout.rows || 24,
});

/** Returns a proxy for `stream` in which the current result of `overrides` replaces its own properties. */
export const withProperties = (
	stream: NodeJS.WriteStream,
	overrides: () => Partial<NodeJS.WriteStream>,
): NodeJS.WriteStream =>
	new Proxy(stream, {
		get(target, name) {
			const replaced = overrides();
			if (Object.hasOwn(replaced, name)) return Reflect.get(replaced, name);
			const value: unknown = Reflect.get(target, name);
			return typeof value === 'function' ? value.bind(target) : value;
		},
	});
