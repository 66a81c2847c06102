import {testCrashPoints} from './crash-points.ts';

for (const scene of ['fetch', 'hidden', 'move'] as const) testCrashPoints(scene, 1);
