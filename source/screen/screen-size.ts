export type ScreenView = 'chat' | 'monitor' | 'split' | 'log' | 'events' | 'batch';
type Size = {readonly columns: number; readonly rows: number};

export const showsChat = (view: ScreenView): view is 'chat' | 'split' => view === 'chat' || view === 'split';

/** Minimum columns and rows for the split view. */
export const splitSize = [60, 20] as const;

/** Returns the view to render: the split view falls back to the chat if the window is too small. */
export const shownView = (view: ScreenView, {columns, rows}: Size): ScreenView =>
	view === 'split' && (columns < splitSize[0] || rows < splitSize[1]) ? 'chat' : view;

/** Whether the window is too small to show anything but a request to enlarge it. */
export const isTiny = ({columns, rows}: Size): boolean => columns < 40 || rows < 10;
