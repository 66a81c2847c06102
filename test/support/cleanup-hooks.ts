import {afterAll, afterEach, beforeEach} from '@jest/globals';
import {beginTest, endFile, endTest} from './cleanup.ts';

/** The timeout for cleanup. Browsers and process clusters shut down slowly on a busy machine. */
const timeoutMs = 120_000;

beforeEach(beginTest);
afterEach(endTest, timeoutMs);
afterAll(endFile, timeoutMs);
