export type ScreenView = 'chat' | 'monitor' | 'split' | 'log' | 'events' | 'batch';
type Size = {readonly columns: number; readonly rows: number};

export const showsChat = (view: ScreenView): view is 'chat' | 'split' => view === 'chat' || view === 'split';

/** The least columns and rows of the split view. */
export const splitSize = [60, 20] as const;

/** The view that is shown: instead of a split view that does not fit, the chat. */
export const shownView = (view: ScreenView, {columns, rows}: Size): ScreenView =>
	view === 'split' && (columns < splitSize[0] || rows < splitSize[1]) ? 'chat' : view;

/** Only an explanation fits. */
export const isTiny = ({columns, rows}: Size): boolean => columns < 40 || rows < 10;
