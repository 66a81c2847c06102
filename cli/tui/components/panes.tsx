import {Box} from 'ink';
import {memo, use} from 'react';
import type {HeaderContent} from '../../../source/screen/panes/header.ts';
import type {PaneContent} from '../../../source/screen/panes/pane.ts';
import type {Row} from '../../../source/screen/text/text-rows.ts';
import {StyleContext, TextRow} from './text-row.tsx';

/** A pane's content; undefined hides the pane. */
type Content = PaneContent | undefined;
type PaneProps = {readonly content: Content};

export const Header = memo(({left, right}: HeaderContent) => (
	<Box height={1}>
		<TextRow row={left} />
		<Box flexGrow={1} />
		<TextRow row={right} />
	</Box>
));

export const RoomList = ({rooms, people}: {readonly rooms: Content; readonly people: Content}) => (
	<Box flexDirection="column">
		<Pane label="Rooms" content={rooms} />
		<Pane label="People" content={people} />
	</Box>
);

export const ChatPane = ({content}: PaneProps) => <Pane label="Chat" content={content} />;
export const MonitorPane = ({content}: PaneProps) => <Pane label="Replicas" content={content} />;
export const LoadPane = ({content}: PaneProps) => <Pane label="Load" content={content} />;
export const LogPane = ({content}: PaneProps) => <Pane label="Log" content={content} />;
export const EventsPane = ({content}: PaneProps) => <Pane label="Events" content={content} />;

/** The input line and, above it, the completion popup, which overlaps the other panes. */
export const InputLine = ({input, completions}: {readonly input: Content; readonly completions: Content}) => (
	<Box>
		<Pane label="Input" content={input} />
		{completions && (
			<Box position="absolute" top={-completions.height}>
				<Pane label="Completions" content={completions} />
			</Box>
		)}
	</Box>
);

/** A centred pane, drawn on top of everything else. */
export const Dialog = ({
	content,
	columns,
	rows,
}: PaneProps & {readonly columns: number; readonly rows: number}) =>
	content && (
		<Box
			position="absolute"
			left={Math.floor((columns - content.width) / 2)}
			top={Math.floor((rows - content.height) / 2)}
		>
			<Pane label="Dialog" content={content} />
		</Box>
	);

const Pane = memo(({label, content}: PaneProps & {readonly label: string}) => {
	const {theme, isAscii} = use(StyleContext);
	if (!content) return null;
	const {width, height, title, status, footer, footerRight, rows, borderTone} = content;
	const {color, dimColor = false} = theme[borderTone];
	return (
		<Box aria-label={label} width={width} height={height} flexShrink={0}>
			<Box
				flexDirection="column"
				width={width}
				borderStyle={isAscii ? 'classic' : 'round'}
				borderDimColor={dimColor}
				{...(color && {borderColor: color})}
			>
				{rows.map((row, index) => (
					// biome-ignore lint/suspicious/noArrayIndexKey: rows are identified by their index
					<TextRow key={index} row={row} />
				))}
			</Box>
			<BorderLabels top={0} width={width} left={title} right={status} />
			<BorderLabels top={height - 1} width={width} left={footer} right={footerRight} />
		</Box>
	);
});

type BorderLabelsProps = {
	readonly top: number;
	readonly width: number;
	readonly left: Row;
	readonly right: Row;
};

/** Draws labels over a pane's border, because Ink's borders do not support titles. */
const BorderLabels = ({top, width, left, right}: BorderLabelsProps) => (
	<Box position="absolute" top={top} width={width} paddingX={2}>
		<TextRow row={left} />
		<Box flexGrow={1} />
		<TextRow row={right} />
	</Box>
);
