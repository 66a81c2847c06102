import {afterAll, afterEach, beforeEach} from '@jest/globals';
import {beginTest, endFile, endTest} from './cleanup.ts';

beforeEach(beginTest);
afterEach(endTest);
afterAll(endFile);
