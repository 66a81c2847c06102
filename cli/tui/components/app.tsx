import {Box} from 'ink';
import {useMemo} from 'react';
import type {ScreenContent} from '../../../source/screen/screen-content.ts';
import {themes} from '../../../source/screen/text/theme.ts';
import {
	ChatPane,
	Dialog,
	EventsPane,
	Header,
	InputLine,
	LoadPane,
	LogPane,
	MonitorPane,
	RoomList,
} from './panes.tsx';
import {StyleContext, TextRow} from './text-row.tsx';

/**
 * The root component. No box sets `overflow`: the content fits exactly, and `inkCaches` cannot clip.
 */
export function App({content}: {readonly content: ScreenContent}) {
	const {columns, rows, theme, isAscii, header, banner, panes, isStacked, hints} = content;
	const style = useMemo(() => ({theme: themes[theme], isAscii}), [theme, isAscii]);
	return (
		<StyleContext value={style}>
			<Box flexDirection="column" width={columns} height={rows}>
				{header && <Header {...header} />}
				{banner.map((row, index) => (
					// biome-ignore lint/suspicious/noArrayIndexKey: rows are identified by their index
					<TextRow key={index} row={row} />
				))}
				<Box flexDirection={isStacked ? 'column-reverse' : 'row'} flexGrow={1}>
					<Box>
						<RoomList rooms={panes.rooms} people={panes.people} />
						<ChatPane content={panes.chat} />
					</Box>
					<Box flexDirection="column">
						<MonitorPane content={panes.monitor} />
						<LoadPane content={panes.load} />
						<LogPane content={panes.log} />
						<EventsPane content={panes.events} />
					</Box>
				</Box>
				<InputLine input={panes.input} completions={panes.completions} />
				{hints && <TextRow row={hints} />}
				<Dialog content={panes.dialog} columns={columns} rows={rows} />
			</Box>
		</StyleContext>
	);
}
