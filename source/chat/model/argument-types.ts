import {UsageError} from '../../common/errors.ts';
import {maxReplicaId, nickRule} from './protocol/limits.ts';
import {validateNick} from './protocol/nick-validation.ts';

/** The type of a command-line value. `parse` returns undefined if the text is not a valid value. */
export type ArgumentType<Value> = {
	readonly expected: string;
	/** A more precise form of `expected` for a text that was refused. */
	expectedFor?(text: string): string;
	/** The valid values, if there are few enough to list. */
	readonly choices?: readonly string[];
	parse(text: string): Value | undefined;
};

/** Parses a command-line value. Throws a UserError prefixed with `name`, such as `--batch` or `ID`. */
export function parseValue<Value>(name: string, type: ArgumentType<Value>, text: string): Value {
	const value = type.parse(text);
	if (value === undefined)
		throw new UsageError(
			`${name}: must be ${type.expectedFor?.(text) ?? type.expected}, got ${JSON.stringify(text.slice(0, 80))}`,
		);
	return value;
}

export const integer = (min: number, max: number): ArgumentType<number> => ({
	expected: `a whole number from ${min} to ${max}`,
	parse(text) {
		const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
		return value >= min && value <= max ? value : undefined;
	},
});

/** A replica id up to `max`. Accepts `r1` as well as `1`, because that is how ids are displayed. */
export const replicaId = (max: number): ArgumentType<number> => ({
	expected: `the id of a replica, from 0 to ${max}`,
	parse: text => integer(0, max).parse(text.replace(/^r/, '')),
});

export const anyReplicaId = replicaId(maxReplicaId);

const decimalPattern = /^(?:\d{1,15}(?:\.\d{0,15})?|\.\d{1,15})$/;

export const seconds: ArgumentType<number> = {
	expected: 'a positive number of seconds, at most 1000000',
	parse(text) {
		const value = decimalPattern.test(text) ? Number(text) : Number.NaN;
		return value > 0 && value <= 1_000_000 ? value : undefined;
	},
};

export const probability: ArgumentType<number> = {
	expected: 'from 0 to 1, or from 0% to 100%',
	parse(text) {
		const number = text.replace(/%$/, '');
		if (!decimalPattern.test(number)) return undefined;
		const value = Number(number) / (text.endsWith('%') ? 100 : 1);
		return value <= 1 ? value : undefined;
	},
};

export const nick = {
	expected: nickRule(),
	expectedFor: text =>
		`${nickRule(text.normalize('NFC'))}${/^system$/i.test(text) ? ', and not system' : ''}`,
	parse(text) {
		// Some systems enter accents as separate combining characters.
		const nick = text.normalize('NFC');
		return validateNick(nick) === undefined ? nick : undefined;
	},
} satisfies ArgumentType<string>;

/** An address to listen on: `127.0.0.1:6667`, `[::1]:6667`, or a port alone on 127.0.0.1. */
export const listenAddress: ArgumentType<{readonly host: string; readonly port: number}> = {
	expected: 'an address and a port, such as 127.0.0.1:6667',
	parse(text) {
		const [, host = '127.0.0.1', portText = ''] = /^(?:\[?([^\]]+?)\]?:)?(\d+)$/.exec(text) ?? [];
		const port = integer(0, 65_535).parse(portText);
		return port === undefined ? undefined : {host: host.toLowerCase(), port};
	},
};

/** The address of a replica: `dog.example.org:7100`, `[2001:db8::1]:7100`. */
export const hostAndPort: ArgumentType<{readonly host: string; readonly port: number}> = {
	expected: 'the address and port of a machine, such as dog.example.org:7100',
	parse(text) {
		const [, host = '', portText = ''] = /^\[?([\w.:-]{1,253}?)\]?:(\d+)$/.exec(text) ?? [];
		const port = integer(1, 65_535).parse(portText);
		return port === undefined ? undefined : {host: host.toLowerCase(), port};
	},
};

/**
 * A file path, without the trailing slash that shell completion adds, because other names are derived from
 * it.
 */
export const path: ArgumentType<string> = {
	expected: 'a path',
	parse: text => (text === '' || text.includes('\0') ? undefined : text.replace(/(?<=[^/])\/+$/, '')),
};

export const oneOf = <Text extends string>(
	...choices: readonly Text[]
): ArgumentType<Text> & {readonly choices: readonly Text[]} => ({
	choices,
	expected: choices.join(', ').replace(/, ([^,]*)$/, ' or $1'),
	parse: text => choices.find(choice => choice === text),
});

/**
 * An ISO 8601 date with an optional time of day, in local time. Its value is in milliseconds since 1970, or 0
 * before then.
 */
export const localDate: ArgumentType<number> = {
	expected: 'a date such as 2026-03-31 or 2026-03-31T14:30, in local time',
	parse(text) {
		const [, day, time = '00:00'] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d)?))?$/.exec(text) ?? [];
		// `Date` reads February 30 as a day in March, and a date without a time as UTC.
		if (day === undefined || !new Date(day).toJSON()?.startsWith(day)) return undefined;
		const value = Date.parse(`${day}T${time}`);
		return Number.isNaN(value) ? undefined : Math.max(0, value);
	},
};
