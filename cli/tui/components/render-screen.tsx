import {type Instance, render, type SuspendTerminal, useApp, useCursor, usePaste} from 'ink';
import {useEffect, useSyncExternalStore} from 'react';
import type {Screen} from '../../../source/screen/screen-controller.ts';
import {screenOutput} from '../terminal/screen-output.ts';
import {App} from './app.tsx';

type LiveAppProps = {
	readonly screen: Screen;
	/** Receives Ink's function that releases the terminal for another program. */
	readonly onMount?: (suspendTerminal: SuspendTerminal) => void;
};

type Terminal = {
	readonly stdin: NodeJS.ReadStream;
	readonly stdout: NodeJS.WriteStream;
	/** See `screenOutput`. */
	readonly kittyReply?: Promise<void>;
};

/** Switches the terminal to its alternate screen and renders `screen` there until unmounted. */
export const renderScreen = ({stdin, stdout, kittyReply}: Terminal, props: LiveAppProps): Instance =>
	render(<LiveApp {...props} />, {
		stdin,
		stdout: screenOutput(stdout, kittyReply),
		alternateScreen: true,
		maxFps: 60,
		interactive: true,
		patchConsole: false,
		exitOnCtrlC: false,
	});

/** Renders the current content of a screen. */
function LiveApp({screen, onMount}: LiveAppProps) {
	const content = useSyncExternalStore(screen.subscribe, screen.getContent);
	const {setCursorPosition} = useCursor();
	setCursorPosition(content.cursor ?? undefined);
	const {suspendTerminal} = useApp();
	useEffect(() => onMount?.(suspendTerminal), [onMount, suspendTerminal]);
	// The hook makes Ink manage raw mode and bracketed paste. The input itself is decoded by `TerminalInput`.
	usePaste(() => {});
	return <App content={content} />;
}
