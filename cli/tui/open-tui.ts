import type {ClusterConfig} from '../../source/chat/cluster.ts';
import type {Flags} from '../arguments/flags.ts';
import {credentialsOf} from '../cluster/credentials.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {createRecording} from '../commands/helpers/recording-file.ts';
import {log} from '../output.ts';
import type {TuiOptions} from './application.ts';
import type {DemoScreen, DemoScreenOptions} from './demo-screen.ts';
import {withLeanInk} from './terminal/lean-ink.ts';
import {TerminalInput} from './terminal/terminal-input.ts';

/** The full screen of `paxos-chat demo --watch`. It opens with the first cluster. */
export async function openDemoScreen(
	flags: Flags,
	options: Pick<DemoScreenOptions, 'signal' | 'onQuit'>,
): Promise<DemoScreen> {
	const input = new TerminalInput(process.stdin);
	const {DemoScreen} = await withLeanInk(() => import('./demo-screen.ts'));
	const {isAscii, hasColor} = displayOf(flags);
	const record = flags.record === undefined ? undefined : createRecording(flags.record);
	return new DemoScreen({record, input, theme: hasColor ? 'dark' : 'mono', isAscii, ...options});
}

/** Opens the full screen and resolves with the exit code. Ink is loaded here, because it takes long. */
export async function openTui(
	cluster: ClusterConfig,
	flags: Flags,
	options: Pick<TuiOptions, 'initialView' | 'load'>,
): Promise<number> {
	const input = new TerminalInput(process.stdin);
	const {Application} = await withLeanInk(() => import('./application.ts'));
	const replicas = new LocalReplicas(cluster, flags);
	const stored = await credentialsOf(cluster, flags);
	const credentials = {
		...stored,
		// The first start creates the secret while the screen is open.
		get secret() {
			return stored.secret ?? replicas.newSecret;
		},
	};
	const app = new Application({input, cluster, credentials, replicas, ...displayOf(flags), ...options});
	return app.run().finally(async () => {
		if (replicas.stopAtEnd) log('stopping the replicas');
		await replicas.end();
	});
}

const displayOf = (flags: Flags) => ({
	isAscii: flags.ascii || !canDrawUnicode(process.env),
	hasColor: shouldUseColor(flags, process.env, process.stdout.isTTY === true),
});

/** In order of precedence: the flags, FORCE_COLOR, NO_COLOR, and the type of the terminal. */
export function shouldUseColor(
	flags: Pick<Flags, 'color' | 'noColor'>,
	environment: Readonly<NodeJS.ProcessEnv>,
	isTerminal: boolean,
): boolean {
	if (flags.noColor || flags.color === 'never') return false;
	if (flags.color === 'always') return true;
	const {FORCE_COLOR, NO_COLOR, TERM} = environment;
	if (FORCE_COLOR !== undefined) return FORCE_COLOR !== '0' && FORCE_COLOR !== 'false';
	if (NO_COLOR !== undefined && NO_COLOR !== '') return false;
	return isTerminal && TERM !== 'dumb';
}

/** False on the Linux console, which has no glyphs for frames and dots, and in locales that are not UTF-8. */
function canDrawUnicode({TERM, LC_ALL, LC_CTYPE, LANG}: Readonly<NodeJS.ProcessEnv>): boolean {
	const locale = LC_ALL || LC_CTYPE || LANG;
	return TERM !== 'linux' && (locale === undefined || locale === '' || /utf-?8/i.test(locale));
}
