import {testCrashPoints} from './crash-points.ts';

// A sample of crash-every-step.test.ts, which the nightly suite runs.
testCrashPoints('hidden', 3);
testCrashPoints('fetch', 11);
testCrashPoints('move', 29);
