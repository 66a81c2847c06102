import {
	Box,
	type Instance,
	render,
	type SuspendTerminal,
	Text,
	useApp,
	useCursor,
	useInput,
	usePaste,
} from 'ink';
import {memo, useEffect, useSyncExternalStore} from 'react';
import type {Screen} from '../screen-controller.ts';
import {parseKeys} from '../terminal/key-names.ts';
import {screenOutput} from '../terminal/screen-output.ts';
import type {Row, Span} from '../text-rows.ts';
import {type Theme, themes} from '../theme.ts';

type FrameViewProps = {
	readonly screen: Screen;
	/** Receives Ink's function that releases the terminal for another program. */
	readonly onMount?: (suspendTerminal: SuspendTerminal) => void;
};

/** Opens the alternate screen of a terminal, and draws the frames of `screen` there until it is unmounted. */
export const renderScreen = (
	{stdin, stdout}: {readonly stdin: NodeJS.ReadStream; readonly stdout: NodeJS.WriteStream},
	props: FrameViewProps,
): Instance =>
	render(<FrameView {...props} />, {
		stdin,
		stdout: screenOutput(stdout),
		alternateScreen: true,
		maxFps: 60,
		interactive: true,
		patchConsole: false,
		exitOnCtrlC: false,
		// With the place of each key: see `keyByPlace`.
		kittyKeyboard: {mode: 'auto', flags: ['disambiguateEscapeCodes', 'reportAlternateKeys']},
	});

/** Renders the frames of a screen with Ink, and dispatches keys and pastes to it. */
function FrameView({screen, onMount}: FrameViewProps) {
	const frame = useSyncExternalStore(screen.subscribe, screen.getFrame);
	const {setCursorPosition} = useCursor();
	setCursorPosition(frame.cursor ?? undefined);
	useInput((input, key) => {
		for (const each of parseKeys(input, key)) screen.dispatch({type: 'key', key: each});
	});
	const {suspendTerminal} = useApp();
	useEffect(() => onMount?.(suspendTerminal), [onMount, suspendTerminal]);
	usePaste(text => screen.dispatch({type: 'paste', text}));
	const theme = themes[frame.theme];
	// `overflow` is not set, as a frame has exactly its size: clipping takes a third of the rendering time.
	return (
		<Box flexDirection="column" width={frame.columns} height={frame.rows.length}>
			{frame.rows.map((row, index) => (
				// biome-ignore lint/suspicious/noArrayIndexKey: rows are identified by their index
				<RowView key={index} row={row} theme={theme} />
			))}
		</Box>
	);
}

const RowView = memo(({row, theme}: {readonly row: Row; readonly theme: Theme}) => (
	<Text wrap="truncate-end">
		{mergeSpans(row).map(({text, tone}, index) => (
			// biome-ignore lint/suspicious/noArrayIndexKey: spans are identified by their index
			<Text key={index} {...theme[tone]}>
				{text}
			</Text>
		))}
	</Text>
));

/** Joins adjacent spans of one tone, because every `Text` costs time. */
function mergeSpans(row: Row): readonly Span[] {
	const spans: Span[] = [];
	for (const {text, tone} of row) {
		const last = spans.at(-1);
		if (last?.tone === tone) spans[spans.length - 1] = {text: last.text + text, tone};
		else if (text !== '') spans.push({text, tone});
	}

	return spans;
}
