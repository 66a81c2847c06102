import type {ScreenInput} from '../cluster-view.ts';
import type {KeyScope} from '../slash-commands/command.ts';
import type {UiState, UpdateResult} from '../state.ts';

export type KeyHandler = (state: UiState, input: ScreenInput, key?: string) => UpdateResult;
/** A key's label in the hint bar. A function returns undefined to hide a key that currently does nothing. */
export type Hint = string | ((...now: Parameters<KeyHandler>) => string | undefined);
export type Binding = {
	readonly scope: KeyScope;
	readonly keys: readonly string[];
	readonly description: string;
	readonly hint?: Hint | undefined;
	readonly run: KeyHandler;
};
export type KeyTable = Readonly<
	Partial<
		Record<
			KeyScope,
			ReadonlyArray<readonly [keys: readonly string[], description: string, run: KeyHandler, hint?: Hint]>
		>
	>
>;

export const toBindings = (table: KeyTable): readonly Binding[] =>
	Object.entries(table).flatMap(([scope, rows]) =>
		rows.map(([keys, description, run, hint]) => ({scope: scope as KeyScope, keys, description, hint, run})),
	);
