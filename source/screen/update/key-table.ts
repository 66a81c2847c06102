import type {ScreenInput} from '../cluster-view.ts';
import type {KeyScope} from '../slash-commands/command.ts';
import type {InMode, UiState, UpdateResult} from '../state.ts';

export type KeyHandler<State = UiState> = (state: State, input: ScreenInput, key?: string) => UpdateResult;
/** A key's label in the hint bar. A function returns undefined to hide a key that currently does nothing. */
export type Hint<State = UiState> = string | ((state: State, input: ScreenInput) => string | undefined);
export type Binding = {
	readonly scope: KeyScope;
	readonly keys: readonly string[];
	readonly description: string;
	readonly hint?: Hint | undefined;
	readonly run: KeyHandler;
};
type Rows<State> = ReadonlyArray<
	readonly [keys: readonly string[], description: string, run: KeyHandler<State>, hint?: Hint<State>]
>;
type StateIn<Scope> = Scope extends UiState['mode']['type'] ? InMode<Scope> : UiState;
/** Key bindings by scope. The keys of a mode run only in that mode; see `keyScopesOf`. */
export type KeyTable = {
	readonly [Scope in KeyScope]?: Rows<StateIn<Scope extends 'reaction' ? 'message' : Scope>>;
};

export const toBindings = (table: KeyTable): readonly Binding[] =>
	Object.entries(table as Record<KeyScope, Rows<UiState>>).flatMap(([scope, rows]) =>
		rows.map(([keys, description, run, hint]) => ({scope: scope as KeyScope, keys, description, hint, run})),
	);
