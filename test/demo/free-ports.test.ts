import {expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';

test('does not hand out a port again while nothing listens on it', async () => {
	// Without reservations, two draws of this size overlap 99 times out of 100.
	const first = await freePorts(300);
	const second = await freePorts(300);
	expect(second.filter(port => first.includes(port))).toEqual([]);
});
