import {type Instance, render, type SuspendTerminal, useApp, useCursor, useInput, usePaste} from 'ink';
import {useEffect, useSyncExternalStore} from 'react';
import type {Screen} from '../screen-controller.ts';
import {parseKeys} from '../terminal/key-names.ts';
import {screenOutput} from '../terminal/screen-output.ts';
import {App} from './app.tsx';

type LiveAppProps = {
	readonly screen: Screen;
	/** Receives Ink's function that releases the terminal for another program. */
	readonly onMount?: (suspendTerminal: SuspendTerminal) => void;
};

/** Switches the terminal to its alternate screen and renders `screen` there until unmounted. */
export const renderScreen = (
	{stdin, stdout}: {readonly stdin: NodeJS.ReadStream; readonly stdout: NodeJS.WriteStream},
	props: LiveAppProps,
): Instance =>
	render(<LiveApp {...props} />, {
		stdin,
		stdout: screenOutput(stdout),
		alternateScreen: true,
		maxFps: 60,
		interactive: true,
		patchConsole: false,
		exitOnCtrlC: false,
		// Alternate keys identify the physical key on non-Latin layouts: see `toBaseLayoutKey`.
		kittyKeyboard: {mode: 'auto', flags: ['disambiguateEscapeCodes', 'reportAlternateKeys']},
	});

/** Renders the current content of a screen, and dispatches keys and pastes to it. */
function LiveApp({screen, onMount}: LiveAppProps) {
	const content = useSyncExternalStore(screen.subscribe, screen.getContent);
	const {setCursorPosition} = useCursor();
	setCursorPosition(content.cursor ?? undefined);
	useInput((input, key) => {
		for (const each of parseKeys(input, key)) screen.dispatch({type: 'key', key: each});
	});
	const {suspendTerminal} = useApp();
	useEffect(() => onMount?.(suspendTerminal), [onMount, suspendTerminal]);
	usePaste(text => screen.dispatch({type: 'paste', text}));
	return <App content={content} />;
}
