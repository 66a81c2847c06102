import {type ApplyContext, refuseAsync} from './options.ts';
import type {Returning} from './types.ts';

type Handler = (command: never, context: ApplyContext) => unknown;

/** The fields that a handler declares for its command. A missing or untyped parameter declares none. */
type FieldsOf<Of extends Handler> = [Parameters<Of>[0]] extends [undefined] ? unknown : Parameters<Of>[0];

/** The commands that a table of handlers accepts. */
export type CommandOf<Handlers extends Record<string, Handler>> = {
	[Type in keyof Handlers]: FieldsOf<Handlers[Type]> & {readonly type: Type} & Returning<
			ReturnType<Handlers[Type]>
		>;
}[keyof Handlers];

/**
 * The `apply` for a table of handlers. It is a conditional type because TypeScript postpones a generic call
 * that plainly returns a function, and would type the argument of `onApplied` before it knows the commands.
 */
type ApplyOf<Handlers> =
	Handlers extends Record<string, Handler>
		? (command: CommandOf<Handlers>, context: ApplyContext) => ReturnType<Handlers[keyof Handlers]>
		: never;

const typesByApply = new WeakMap<object, readonly string[]>();

/** Returns the command types that an `apply` handles; undefined unless `byType` has created it. */
export const typesOf = (apply: object): readonly string[] | undefined => typesByApply.get(apply);

/**
 * Creates an `apply` that passes each command to the handler that its `type` names. In TypeScript, `submit`
 * then resolves with the result type of that handler. The cluster records the types of each version, so a new
 * type needs a new `version`, and fails with `UNKNOWN_COMMAND` until that is in effect. Pass the result to
 * `startNode` as it is, because a wrapper hides the types. Throws a TypeError if a handler is `async`.
 *
 * A type keeps its handler for good. To retire it, let the handler throw from some version on.
 */
export function byType<Handlers extends Record<string, Handler>>(handlers: Handlers): ApplyOf<Handlers> {
	for (const [type, handler] of Object.entries(handlers)) refuseAsync(`the handler \`${type}\``, handler);
	const apply = (command: {readonly type: unknown}, context: ApplyContext) => {
		const type = String(command.type);
		if (!Object.hasOwn(handlers, type)) throw new TypeError(`there is no command of the type "${type}"`);
		return handlers[type]!(command as never, context);
	};
	typesByApply.set(apply, Object.keys(handlers));
	return apply as ApplyOf<Handlers>;
}
