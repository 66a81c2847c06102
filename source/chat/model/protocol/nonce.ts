import {hash, randomBytes} from 'node:crypto';

/** Returns 128 random bits in hex. */
export const newNonce = (): string => randomBytes(16).toString('hex');

/** The session id: the first 32 hex digits of the SHA-256 of the session's secret. */
export const sessionIdOf = (secret: string): string => hash('sha256', secret).slice(0, 32);

const wordPattern = /^[a-z2-7]{32}$/;
/** Whether `text` has the format of an identity or invitation word; see `Identity`. */
export const isWord = (text: string): boolean => wordPattern.test(text);
