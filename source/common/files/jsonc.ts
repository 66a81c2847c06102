/**
 * Reads and edits JSON that may have comments and trailing commas. Of two equal keys, the last one counts.
 */
import {isDeepStrictEqual} from 'node:util';
import {
	evaluate,
	type Location,
	type Node,
	type ObjectNode,
	parse,
	type ValueNode,
} from '@humanwhocodes/momoa';
import stripJsonComments from 'strip-json-comments';
import {UsageError} from '../errors.ts';

type Path = ReadonlyArray<string | number>;

/** An older ticket has the text of a file together with its byte order mark. */
const withoutMark = (text: string): string => text.replace(/^\uFEFF/, '');
/** Replaces comments with spaces, which keeps all positions. */
const withoutComments = (text: string, trailingCommas = false): string =>
	stripJsonComments(text.replace(/\r(?!\n)/g, '\n'), {trailingCommas});
/**
 * The tree takes hundreds of times the text's size, so it is built only to edit a text or to explain a
 * mistake.
 */
const parseTree = (text: string) => parse(withoutComments(text), {mode: 'jsonc', allowTrailingCommas: true});

/**
 * Throws a UserError that starts with `name`, and gives the position of the mistake. It quotes none of the
 * text.
 */
export function parseJsonc(text: string, name: string): unknown {
	try {
		return JSON.parse(withoutComments(withoutMark(text), true));
	} catch {
		throw new UsageError(`${name}: ${mistakeIn(text)}`);
	}
}

function mistakeIn(text: string): string {
	try {
		parseTree(withoutMark(text));
		return 'invalid JSON';
	} catch (error) {
		if (error instanceof RangeError) return 'is nested too deeply';
		if (isCutShort(text)) return 'invalid JSON: unexpected end';
		const {line, column, message} = error as Error & Location;
		const reason = message.replace(/(?: '.*')? found\..*/s, '').toLowerCase();
		return `line ${line}, column ${column}: invalid JSON: ${reason}`;
	}
}

/**
 * Sets keys of the object at `path` in a valid text, which must have some already. Keeps comments and layout,
 * except within an object that loses keys, or a list whose length changes.
 */
export const withValues = (text: string, values: object, path: Path = []): string =>
	Object.entries(values).reduce((edited, [key, value]) => withValue(edited, [...path, key], value), text);

function withValue(content: string, path: Path, value: unknown): string {
	const text = withoutMark(content);
	const {body} = parseTree(text);
	const node = nodeAt(body, path);
	if (!node) {
		const parent = nodeAt(body, path.slice(0, -1)) as ObjectNode;
		return withMember(text, parent, `${JSON.stringify(path.at(-1))}: ${JSON.stringify(value)}`);
	}

	const old = evaluate(node);
	if (isDeepStrictEqual(old, value)) return text;
	if (hasKeysOf(value, old)) return withValues(text, value, path);
	const json = JSON.stringify(value, undefined, '\t').replaceAll('\n', lineStartOf(text, node));
	return text.slice(0, node.loc.start.offset) + json + text.slice(node.loc.end.offset);
}

/** Whether `old` can be changed into `value` entry by entry. */
function hasKeysOf(value: unknown, old: unknown): value is object {
	if (typeof value !== 'object' || typeof old !== 'object' || !value || !old) return false;
	if (Array.isArray(old)) return Array.isArray(value) && value.length === old.length;
	return Object.keys(old).length > 0 && Object.keys(old).every(key => Object.hasOwn(value, key));
}

function nodeAt(node: ValueNode | undefined, [key, ...rest]: Path): ValueNode | undefined {
	if (key === undefined) return node;
	if (node?.type === 'Array') return nodeAt(node.elements[Number(key)]?.value, rest);
	if (node?.type !== 'Object') return undefined;
	return nodeAt(node.members.findLast(({name}) => evaluate(name) === key)?.value, rest);
}

/**
 * Adds a member after the last one and its comments, on a line of its own unless the object ends on that
 * line.
 */
function withMember(text: string, {members, loc}: ObjectNode, member: string): string {
	const last = members.at(-1)!;
	const {offset: end, line} = last.loc.end;
	const trailing = text.slice(end, loc.end.offset - 1).trimEnd();
	const at = end + trailing.length;
	const [before, after] = withoutComments(trailing).includes(',') ? ['', ','] : [',', ''];
	const space = loc.end.line === line ? ' ' : lineStartOf(text, last);
	return `${text.slice(0, end)}${before}${text.slice(end, at)}${space}${member}${after}${text.slice(at)}`;
}

/** Returns the text's line break, followed by the indentation of the line on which `node` starts. */
function lineStartOf(text: string, {loc: {start}}: Pick<Node, 'loc'>): string {
	const line = text.slice(text.lastIndexOf('\n', start.offset) + 1);
	return (text.includes('\r\n') ? '\r\n' : '\n') + /^[\t ]*/.exec(line)![0];
}

/**
 * Whether an invalid text merely ends too early, for which the parser blames its last token, or its first.
 */
function isCutShort(text: string): boolean {
	try {
		parseTree(`${withoutMark(text)}\n#`);
		return false;
	} catch (error) {
		return (error as Location).offset >= withoutMark(text).length;
	}
}
