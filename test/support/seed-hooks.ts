/**
 * Seeds fast-check and `Math.random`. Each test starts afresh, so it draws the same inputs when run alone.
 */
import {beforeEach} from '@jest/globals';
import fc from 'fast-check';
import {Random} from '../../source/simulation/random.ts';
import {testSeed} from './seed.ts';

fc.configureGlobal({seed: testSeed});

let random = new Random(testSeed);
Math.random = () => random.next();
beforeEach(() => {
	random = new Random(testSeed);
});
